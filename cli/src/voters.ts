/**
 * Chooses the nodes that vote on the owners of work queues: three voters tolerate the failure of one. More voters would
 * make every settlement wait for more nodes. Users can configure 5 or 7.
 */
export function chooseVoters(nodes: readonly string[]): readonly string[] {
  return nodes.slice(0, nodes.length < 3 ? 1 : 3);
}
