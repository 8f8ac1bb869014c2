/** Exit codes of all commands. Scripts rely on these numbers. */
export const exitCodes = {
  /** Success; for `status`: replicas agree, or some are only behind. */
  ok: 0,
  /** Failed, rejected or found damage; for `status`: forked. */
  failed: 1,
  /** The gateway or a node was unreachable. */
  unreachable: 2,
  /** Only for `audit`: all nodes responded, and one lacks entries that the previous audit saw. */
  behind: 3,
  /** The command line is wrong (EX_USAGE of sysexits(3)). */
  usage: 64,
} as const;

/** Sets the exit code of a command that worked but reports a problem, such as `status` on a forked cluster. */
export type SetExitCode = (code: number) => void;
