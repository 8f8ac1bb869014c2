/** A way to break the nodes' code, and the test that must catch it. */
export interface Mutant {
  /** What the broken code does. */
  readonly name: string;
  readonly patches: readonly Patch[];
  readonly caughtBy: SweepCatch | SimulationCatch | TestCatch;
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
  /** The simulation of work queues exposes it, that of conditional publishes, of a bad member, or of whole nodes. */
  readonly simulation: 'queues' | 'conditions' | 'bad member' | 'whole';
}

export interface TestCatch {
  /** Relative to the root. */
  readonly test: string;
}
