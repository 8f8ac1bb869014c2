/** Exit codes of all commands. Scripts rely on these numbers. */
export const exitCodes = {
  /** Success; for `status`: replicas agree, or some are only behind. */
  ok: 0,
  /** Failed, rejected or found corruption; for `status`: forked. */
  failed: 1,
  /** The gateway or a node was unreachable. */
  unreachable: 2,
  /** Only for `audit`: all nodes responded, and a node is missing entries that another node has. */
  behind: 3,
  /** Only for `audit`: the nodes say that they have pruned the hashes that a proof needs. */
  pruned: 4,
  /** Only for `verify`: the position of the id is proven, but neither its content nor an erasure. */
  notShown: 5,
  /** The command line is wrong (EX_USAGE of sysexits(3)). */
  usage: 64,
} as const;

/** Sets the exit code of a command that worked but reports a problem, such as `status` on a forked cluster. */
export type SetExitCode = (code: number) => void;
