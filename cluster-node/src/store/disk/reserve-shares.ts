/**
 * The kinds of writes, each with the share of the disk's reserve that it may use. No kind that a caller can repeat at
 * will gets the whole reserve, so a flood of one kind leaves space for the kinds below it in this list.
 */
export const reserveShares = {
  /** Everything that is not listed below: messages, results, dead letters, retries, schemas, changes of groups. */
  new: 0,
  /** What workers need to finish jobs: leases, settlements and cancellations without a value, unchanged definitions. */
  work: 1 / 2,
  /**
   * Writes that free space later, but take some space first: dead letters of expired jobs, group removals, small
   * erasures.
   */
  freeing: 5 / 8,
  /** Segments of other nodes. They can contain all kinds above, so nodes with equal disks keep copying each other. */
  copy: 3 / 4,
  revocation: 7 / 8,
  /**
   * Never refused: claims, checkpoints and closings, which callers cannot multiply, and erasures that free more than
   * they take. Retention and pruning write no entries, and do not ask for space.
   */
  upkeep: Number.POSITIVE_INFINITY,
} as const;

export type WriteKind = keyof typeof reserveShares;
