import type { PeerFetch } from '@grapevine/shared/http-client/peer-fetch.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { ProcessPlan } from './plan.ts';

/** One service of a local cluster: a child process, or code that runs in this process. */
export interface Part {
  readonly plan: ProcessPlan;
  /** The process that runs the part; undefined while none does. */
  readonly pid: number | undefined;
  /** Whether the part has been ready at least once. */
  readonly wasReady: boolean;
  /** Whether the part has reported that it listens. */
  readonly listens: boolean;
  /** Why the part is not ready yet. */
  readonly unready: string;
  /** Resolves once the part is ready for the first time; rejects if it cannot start. */
  start(): Promise<void>;
  /** Stops the part gracefully, and resolves once it has ended. */
  stop(): Promise<void>;
}

/** A change of a part's state after its start, for the console and for `cluster.json`. */
export type PartEvent =
  | { readonly type: 'ready'; readonly name: string; readonly pid: number; readonly restarted: boolean }
  /** A part that was added to a running cluster could not start. */
  | { readonly type: 'failed'; readonly name: string; readonly reason: string }
  | {
      readonly type: 'exited';
      readonly name: string;
      readonly pid: number | undefined;
      /** Such as `was killed by SIGKILL` or `ended with code 1: Port 8081 …`. */
      readonly how: string;
      readonly restartInMs: number;
    };

export interface PartOptions {
  readonly plan: ProcessPlan;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly logFile: string;
  /** Time for a graceful shutdown, in milliseconds. */
  readonly stopDeadlineMs: number;
  readonly clock: Clock;
  /** Requests the part's readiness. */
  readonly fetch: PeerFetch;
  readonly onEvent: (event: PartEvent) => void;
  /** Called immediately after a child process was started, when `pid` is set. */
  readonly onSpawn: () => void;
}

export type CreatePart = (options: PartOptions) => Part;
