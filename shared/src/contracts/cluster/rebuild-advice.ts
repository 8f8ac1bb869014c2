/** What to do about a database that a node cannot read. Messages that clients can see leave `directory` out. */
export function rebuildAdvice(directory?: string): string {
  const command = ['grapevine fsck --rebuild', directory ?? []].flat().join(' ');
  return `Stop the node, and run \`${command}\`. If that fails, move its directory away: it then copies everything from the other nodes.`;
}

/**
 * LMDB trusts the structure of its file, so corruption of that structure can end the process with one of these signals.
 */
export const corruptionSignals: readonly string[] = ['SIGSEGV', 'SIGBUS', 'SIGABRT'];
