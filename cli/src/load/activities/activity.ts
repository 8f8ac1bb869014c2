import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Check } from '../checks/check.ts';
import type { Published } from '../checks/published.ts';
import type { Exchange } from '../generator/exchange.ts';
import type { ApplicationQueue } from '../profile.ts';
import type { RequestKind } from '../scenarios.ts';
import type { Target } from '../target/target.ts';
import type { Traffic } from '../traffic.ts';

/** What all activities of a run share. */
export interface ActivityContext {
  readonly target: Target;
  readonly traffic: Traffic;
  /** If set, jobs go to this queue of an application, instead of a queue that the run creates. */
  readonly queue: ApplicationQueue | undefined;
  /** Returns the token with which a user calls an API; without a number, the token of a random user. */
  readonly tokenOf: (api: 'web' | 'mobile', user?: number) => string;
  /** Number of principals that send the load. */
  readonly users: number;
  /** The messages that are recorded here are read back after the run. */
  readonly published: Published;
  readonly random: Random;
  /** Aborted when the user interrupts the run. */
  readonly signal: AbortSignal;
}

/** A part of the load, with the checks of its effect. */
export interface Activity extends AsyncDisposable {
  /** Each function returns the next request of its kind. */
  readonly requests: Readonly<Partial<Record<RequestKind, () => Exchange>>>;
  /** Called once, after the load has ended and the nodes have had time to agree. Must not reject. */
  check(): Promise<readonly Check[]>;
}

export interface ActivityKind {
  /** The activity takes part in each run whose mix has one of these kinds. */
  readonly kinds: readonly RequestKind[];
  /** Prepares what the requests need. Throws an error that says why the target refuses that. */
  start(context: ActivityContext): Promise<Activity>;
}
