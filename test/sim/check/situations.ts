/** Situations that a sweep must reach at least once. Otherwise its faults may have missed the critical moments. */
export const situations = {
  'write survived its process': 'a write survived a crash that came before its completion was reported',
  'crash before the acknowledgement': 'a node died after the flush, while a publish waited for other nodes',
  'commit failed under publishes': 'publishes were in a commit that failed',
  'refused before it knew its log': 'a client published at a node that was still recovering its own log from peers',
  'queue full': 'a publish was refused because the write queue was full',
  'acknowledgement timed out': 'fewer nodes than requested confirmed a publish in time',
  'not yet': "a reader reached a node that did not have the reader's own publish yet",
  'publish repeated': 'a publish returned the earlier message with the same idempotency key',
  'one key at two nodes': 'two nodes accepted one idempotency key without knowing of each other',
  'key settled': 'a response confirmed that the id for an idempotency key is final',
  'stream broke': 'a catch-up stream ended before it was complete',
  'partition during catch-up': 'a partition began while a node fetched a stream across it',
  'partial resend': 'a request listed the fragments already received, so that only the others were sent',
  'early segment': 'a segment arrived before its predecessor',
  'sliced vector': 'a vector did not fit into its request',
  'suspicion refuted': 'a node raised its incarnation because others considered it suspect or dead',
  'dead node came back': 'a node considered another dead, and later alive',
  'forgotten node came back': 'nodes were told to forget a member, which returned later',
  'member lists differed': 'a node in a large cluster received members that were new to it or had changed',
  'earlier life outbid':
    'a node raised its start time above that of an earlier process with its name, because its clock was behind',
  'receive buffer full': 'datagrams were lost because a process was too slow to read them',
  'clock set back': 'a node wrote while its clock was behind its last entry',
  'log left in the future': 'a node got a new origin, because its clock was set back to long before its last entry',
  'data directory lost': 'a node lost its data directory and continued as a new origin',
  'acknowledged message lost with its disks': 'all disks failed that had confirmed a message',
  'backup restored': 'a node was restored from a backup of its data directory',
  'copy started alone': 'a node started from an older copy of its data directory while all others were down',
  'restored to before its first write': 'a node was restored to an empty log, while other nodes had entries of it',
  'own entries came back': 'a node got entries of its own log from its peers',
  'keys rotated': 'the cluster changed its key while it ran',
  'key changed while a node was down': 'a node started with a different key file than before it stopped',
  'sealed by an unknown key': 'a node received a datagram sealed with a key that it did not have',
  'replay refused': 'a sealed datagram arrived twice, or from an earlier start of its sender',
  'altered segment refused': 'a node refused a segment that a peer had altered',
  'message erased': 'a client erased a message',
  'replacement of a job erased': 'a client erased the message that had replaced a repeated job',
  'erased message arrived later': 'a node received a message after the request to erase it',
  'logs closed': 'a node closed logs of nodes that were replaced',
  'closed log grew': 'a node wrote to its log after another one had closed it',
  'erased form taken': 'a node accepted a segment whose bodies had been erased elsewhere',
} as const;

/** The same for a sweep with a bad member. */
const badMemberSituations = {
  'clock ahead': "the bad member's clock was ahead by minutes or more",
  'clock behind': "the bad member's clock was behind",
  'wrong rules': 'the bad member ran with other retention rules',
  'wrong period': 'the bad member ran with another pruning period, or with none',
  'old backup': 'the bad member started from an old copy of its data directory',
  'empty disk': 'the bad member started with an empty disk',
  'sound member replaced': 'a sound member started with an empty disk',
  'absent member forgotten': 'the other nodes were told to forget a member, which returned later',
  'erased too early': 'the bad member lacked a message that it had shown, and that the correct rules keep',
  'body refetched': 'a node fetched a message of which it had only the hash',
  'pair needs an operator': 'a run with two nodes ended with a decision for the operator',
  'cluster needs an operator': 'the same with more nodes, because one had copied from a node with old data',
  'erased message restored': 'a backup brought back a message that was erased on request',
  'body only in the archive': 'a node showed a message whose body had left its disk',
  'expired body left the archive': 'the body of an expired message was in the archive, and was gone in the end',
  'key ended': 'a message with an empty body deleted a key',
  'message erased': situations['message erased'],
  'entries pruned': 'a node replaced erased entries by a pruned range',
  'pruned range taken': 'a node accepted a pruned range from a peer',
  'log ended inside a pruned range': 'the peers of a node had pruned the place at which its log had to continue',
} as const;

export type Situation = keyof typeof situations | keyof typeof badMemberSituations;

/** The situations that a sweep has to reach, with their meanings. */
export function situationsOf({ hasBadMember }: { readonly hasBadMember?: boolean }): Readonly<Record<string, string>> {
  return hasBadMember === true ? badMemberSituations : situations;
}

/** Counts how often a run reached each situation. */
export class SituationCounts {
  readonly #counts = new Map<Situation, number>();

  reached(situation: Situation, times = 1): void {
    if (times > 0) this.#counts.set(situation, (this.#counts.get(situation) ?? 0) + times);
  }

  has(situation: Situation): boolean {
    return this.#counts.has(situation);
  }

  /** Those that were reached. */
  counts(): Record<string, number> {
    return Object.fromEntries(this.#counts);
  }
}
