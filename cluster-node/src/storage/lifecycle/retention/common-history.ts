/** The part of the logs that every member is known to have. */
export interface CommonHistory {
  /**
   * Whether every member has this entry, and this node has everything that the members had when they received it.
   * False for all entries while a member holds up pruning.
   */
  includes(place: { readonly origin: string; readonly seq: number }): boolean;
}
