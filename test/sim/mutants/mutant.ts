import type { CallerName } from '../whole/callers/all-callers.ts';
import type { FaultName } from '../whole/faults/all-faults.ts';

/** A way to break the nodes' code, and the test that must catch it. */
export interface Mutant {
  /** What the broken code does. */
  readonly name: string;
  readonly patches: readonly Patch[];
  readonly caughtBy: SweepCatch | SimulationCatch | WholeCatch | TestCatch;
}

/** `find` must occur in the file exactly once. */
export interface Patch {
  /** Relative to the root. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

export interface SweepCatch {
  /** Kinds of faults that expose it. */
  readonly faults: readonly string[];
}

export interface SimulationCatch {
  /** The simulation of work queues exposes it, that of conditional publishes, or that of a bad member. */
  readonly simulation: 'queues' | 'conditions' | 'bad member';
}

export interface WholeCatch {
  readonly simulation: 'whole';
  /** To save time, seeds are skipped unless they have one caller or fault of each list. */
  readonly needs: readonly (readonly (CallerName | FaultName)[])[];
}

export interface TestCatch {
  /** Relative to the root. */
  readonly test: string;
}
