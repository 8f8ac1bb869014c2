import { setTimeout as delay } from 'node:timers/promises';
import { isRetryable } from '../../calls/gateway-errors.ts';
import type { Output } from '../../context.ts';
import { exitCodes } from '../../exit-codes.ts';
import { printableLine } from '../../terminal/printable.ts';

/** The state of the cluster at one moment, in its printed forms. */
export interface Snapshot {
  /** One line. */
  readonly headline: string;
  readonly text: string;
  readonly json: string;
  readonly exitCode: number;
}
export type TakeSnapshot = () => Promise<Snapshot>;

/** Moves the cursor to the top left of the terminal and clears it (ECMA-48: CUP, ED). */
const clearScreen = '\u001b[H\u001b[2J';

/**
 * Prints a snapshot every `seconds` until `stop`, and returns the exit code of the last snapshot. Continues while the
 * cluster is unreachable. Throws when a request is rejected.
 */
export async function watch(
  takeSnapshot: TakeSnapshot,
  seconds: number,
  asJson: boolean,
  stdout: Output,
  stop: AbortSignal,
): Promise<number> {
  let exitCode: number = exitCodes.unreachable;
  let previous: string | undefined;
  while (!stop.aborted) {
    const snapshot = await takeSnapshot().catch(unreachable);
    // The requests of this snapshot were aborted, so the snapshot says nothing about the cluster.
    if (stop.aborted) break;
    exitCode = snapshot.exitCode;
    const time = new Date().toISOString();
    if (asJson) stdout.write(`${snapshot.json}\n`);
    else if (stdout.columns !== undefined) stdout.write(`${clearScreen}${time}\n\n${snapshot.text}\n`);
    else if (snapshot.headline !== previous) stdout.write(`${time} ${snapshot.headline}\n`);
    previous = snapshot.headline;
    await delay(seconds * 1_000, undefined, { signal: stop }).catch(() => {});
  }
  return exitCode;
}

/** Returns the snapshot of a cluster that cannot be reached. Rethrows other errors. */
export function unreachable(error: unknown): Snapshot {
  if (!isRetryable(error)) throw error;
  const headline = `unreachable: ${printableLine((error as Error).message)}`;
  const json = JSON.stringify({ verdict: 'unreachable', nodes: [], pairs: [], severity: 'blocking' });
  return { headline, text: headline, json, exitCode: exitCodes.unreachable };
}
