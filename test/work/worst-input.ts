/** The costliest input of one shape that a caller controls. */
export interface WorstInput {
  readonly what: string;
  /** The largest size that the limits admit. It is compared with a tenth of it. */
  readonly size: number;
  /** Builds an input of a size, and returns the function that makes the product accept or refuse it. */
  prepare(size: number): () => unknown;
}
