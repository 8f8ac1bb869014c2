/**
 * Ways to break the nodes' code. Each must be caught, either by a sweep of the simulator under some faults or by a
 * test file. Code whose mutants survive is not tested.
 */

import { badMemberMutants } from './bad-member-mutants.ts';
import { clockMutants } from './clock-mutants.ts';
import { conditionMutants } from './condition-mutants.ts';
import { copyMutants } from './copy-mutants.ts';
import { eligibilityMutants } from './eligibility-mutants.ts';
import type { Mutant } from './mutant.ts';
import { pruningMutants } from './pruning-mutants.ts';
import { queueMutants } from './queue-mutants.ts';

const core = 'cluster-node/src/replication/core';
const wire = 'cluster-node/src/network/wire';
const views = 'cluster-node/src/views';
const closed = 'cluster-node/src/closed-logs';

export const mutants: readonly Mutant[] = [
  {
    name: 'advertises entries before the flush',
    patches: [
      {
        file: `${core}/replica.ts`,
        find: "      this.#effects.push({ type: 'commit', commitId: commit.commitId, segments: commit.segments });",
        replace:
          "      this.#effects.push({ type: 'commit', commitId: commit.commitId, segments: commit.segments });\n      this.flushed.apply(commit.segments);\n      this.#gossip.grew(commit.segments, true, now.monotonicMs);",
      },
      // Without the node's own check, so that the simulator has to notice.
      {
        file: `${core}/commits/commit-pipeline.ts`,
        find: 'for (const { firstSizes } of this.#inFlight)',
        replace: 'for (const { firstSizes } of [])',
      },
    ],
    caughtBy: { faults: ['slow-disk'] },
  },
  {
    name: 'acknowledges before the flush',
    patches: [
      {
        file: `${core}/replica.ts`,
        find: "      this.#effects.push({ type: 'commit', commitId: commit.commitId, segments: commit.segments });",
        replace:
          "      for (const { ticket, placements, acks, deadlineMs } of commit.placed) this.#acks.add({ ticket, placements, last: [{ origin: this.membership.self.origin, seq: placements.at(-1).seq }], acks, deadlineMs });\n      this.#effects.push({ type: 'commit', commitId: commit.commitId, segments: commit.segments });",
      },
    ],
    caughtBy: { faults: ['slow-disk'] },
  },
  {
    name: 'counts a peer as having entries once they are sent',
    patches: [
      {
        file: `${core}/gossip/gossip.ts`,
        find: '      this.#messageSender.respond(peer, message, ours);',
        replace:
          '      this.#messageSender.respond(peer, message, ours);\n      const { vector: sent } = this.#ports.flushed;\n      this.knowledge.note(sender, peer.bootEpoch, [...sent].map(([origin, size]) => ({ origin, size })), sent);',
      },
    ],
    caughtBy: { faults: ['weather', 'slow-disk'] },
  },
  {
    name: "counts a peer that mentions another's log as having all of it",
    patches: [
      {
        file: `${core}/gossip/peer-knowledge.ts`,
        find: 'peer !== origin && held >= size && isMember(peer)',
        replace: 'peer !== origin && isMember(peer)',
      },
    ],
    caughtBy: { faults: ['weather', 'slow-disk'] },
  },
  {
    name: 'reports an id as settled while another node may have accepted its key',
    patches: [
      {
        file: `${core}/commits/acks.ts`,
        find: 'keysSettled: order === undefined || keyedHlc <= order.byAll',
        replace: 'keysSettled: acknowledged',
      },
    ],
    caughtBy: { faults: ['partition', 'weather'] },
  },
  {
    name: "considers a peer's clock settled without the peer's earlier entries",
    patches: [
      {
        file: `${core}/gossip/stable-clocks.ts`,
        find: '({ size }) => size <= held);\n    if',
        replace: '() => true);\n    if',
      },
    ],
    caughtBy: { faults: ['weather', 'slow-disk'] },
  },
  {
    name: 'returns its own message although another one owns the key',
    patches: [
      {
        file: 'cluster-node/src/publishing/publisher.ts',
        find: 'owner === undefined || owner.id === result.id ? undefined : owner',
        replace: 'undefined',
      },
    ],
    caughtBy: { faults: ['weather'] },
  },
  {
    name: 'writes before its log is known to be complete',
    patches: [
      {
        file: `${core}/commits/amnesia-guard.ts`,
        find: '    this.#isOpen = !hasPeers;',
        replace: '    this.#isOpen = true;',
      },
    ],
    caughtBy: { faults: ['restore-backup'] },
  },
  {
    name: 'treats elapsed time as a response when it waits for peers',
    patches: [
      {
        file: `${core}/commits/amnesia-guard.ts`,
        find: 'this.#isOpen = ownSize >= this.#claimed && (allResponded || this.#isTimeUp);',
        replace: 'this.#isOpen = allResponded || this.#isTimeUp;',
      },
    ],
    caughtBy: { faults: ['restore-backup'] },
  },
  {
    name: 'continues its log in a copy of its data directory',
    patches: [
      {
        file: 'cluster-node/src/store/data-directory/origin-database.ts',
        find: 'return recorded !== undefined && recorded !== identity;',
        replace: 'return false;',
      },
    ],
    caughtBy: { faults: ['restore-copy'] },
  },
  {
    name: 'reuses sequence numbers after a restart',
    patches: [
      {
        file: `${core}/commits/writer.ts`,
        find: '    const firstSeq = this.#tips.size(origin);',
        replace: '    const firstSeq = this.ownSize ?? 0;\n    this.ownSize = firstSeq + drafts.length;',
      },
    ],
    caughtBy: { faults: ['crash'] },
  },
  {
    name: 'continues after a failed commit',
    patches: [{ file: `${core}/replica.ts`, find: '    this.#tips.rollBack();\n', replace: '' }],
    caughtBy: { faults: ['failing-disk'] },
  },
  {
    name: 'commits out of order',
    patches: [
      {
        file: `${core}/commits/commit-pipeline.ts`,
        find: '    const segments = [...foreign, ...own];',
        replace: '    const segments = [...foreign, ...own].reverse();',
      },
    ],
    caughtBy: { faults: ['weather'] },
  },
  {
    name: "accepts a head without its origin's signature",
    patches: [
      {
        file: `${core}/commits/log-tips.ts`,
        find: '    if (!this.#verifier.verify(segment.head)) return',
        replace: '    if (this.#verifier === undefined) return',
      },
    ],
    caughtBy: { faults: ['tamper'] },
  },
  {
    name: 'accepts entries that do not match the signed root',
    patches: [
      {
        file: `${core}/commits/grow-tree.ts`,
        find: 'equalBytes(grown.frontier.root(), segment.head.root)',
        replace: 'true',
      },
    ],
    caughtBy: { faults: ['tamper'] },
  },
  {
    name: 'accepts overlapping segments',
    patches: [
      {
        file: `${core}/commits/log-tips.ts`,
        find: "    if (overlaps && !isPrunedRange(segment)) return { kind: 'refused', reason: 'overlap' };\n",
        replace: '',
      },
    ],
    caughtBy: { test: `${core}/commits/log-tips.test.ts` },
  },
  {
    name: 'never responds to a publish that too few nodes have',
    patches: [
      {
        file: `${core}/commits/acks.ts`,
        find: 'if (!isReady && nowMs < deadlineOf(waiting) && !this.#isClosed) return true;',
        replace: 'if (!isReady) return true;',
      },
    ],
    caughtBy: { test: 'cluster-node/src/node/cluster-node.long.test.ts' },
  },
  {
    name: 'dates entries by the wall clock alone',
    patches: [
      {
        file: 'shared/src/log/hlc.ts',
        find: 'const first = now > this.#last ? now : this.#last + 1n;',
        replace: 'const first = now;',
      },
    ],
    caughtBy: { faults: ['clock-jump'] },
  },
  {
    name: 'keeps writing future dates after its clock was ahead',
    patches: [
      {
        file: 'shared/src/log/hlc.ts',
        find: 'return wallMs >= earliestWallMs && hlcMs(hlc) > wallMs + maxAheadMs;',
        replace: 'return false;',
      },
    ],
    caughtBy: { faults: ['clock-jump'] },
  },
  {
    name: 'hides a repeated message by order of arrival',
    patches: [
      {
        file: `${views}/duplicates.ts`,
        find: 'compareMessages(carrier.entry, first.entry) < 0',
        replace: 'false',
      },
    ],
    caughtBy: { faults: ['partition'] },
  },
  {
    name: 'takes the last message that arrives for the newest of its key',
    patches: [{ file: `${views}/topic-state.ts`, find: '  if (order < 0) {\n', replace: '  if (order === 0) {\n' }],
    caughtBy: { faults: ['partition'] },
  },
  {
    name: 'lets a token skip late messages',
    patches: [
      {
        file: `${views}/log-sync.ts`,
        find: '      if (seq > 0) vector.set(origin, seq);',
        replace: '      vector.set(origin, head.size);',
      },
    ],
    caughtBy: { faults: ['weather'] },
  },
  {
    name: "returns messages that the reader's token covers",
    patches: [
      {
        file: `${views}/log-sync.ts`,
        find: '.filter((position) => position >= seq)',
        replace: '.filter((position) => position >= segment.firstSeq)',
      },
    ],
    caughtBy: { faults: ['weather'] },
  },
  {
    name: 'requests the fragments that it has instead of the missing ones',
    patches: [
      {
        file: `${wire}/fragments.ts`,
        find: 'fragmentBytes !== partial.fragmentBytes || !hasFragment(partial.have, offset / fragmentBytes)',
        replace: 'fragmentBytes !== partial.fragmentBytes || hasFragment(partial.have, offset / fragmentBytes)',
      },
    ],
    caughtBy: { faults: ['weather'] },
  },
  {
    name: 'buffers incomplete segments without a limit',
    patches: [
      {
        file: `${wire}/fragments.ts`,
        find: 'if (this.#heldBytes <= this.#maxBytes) break;',
        replace: 'if (this.#heldBytes >= 0) break;',
      },
    ],
    caughtBy: { test: `${wire}/fragments.test.ts` },
  },
  {
    name: 'accepts replayed datagrams',
    patches: [
      {
        file: `${wire}/seal.ts`,
        find: "if (known?.epoch === header.epoch && !known.window.isNew(header.counter)) return 'replayed';",
        replace: '',
      },
    ],
    caughtBy: { test: `${wire}/seal.test.ts` },
  },
  {
    name: 'reuses a boot epoch',
    patches: [
      {
        file: 'cluster-node/src/store/data-directory/boot-epoch.ts',
        find: 'Math.max(clock.wallMs(), readLast(directory) + 1)',
        replace: 'Math.max(clock.wallMs(), readLast(directory))',
      },
    ],
    caughtBy: { test: 'cluster-node/src/store/data-directory/boot-epoch.test.ts' },
  },
  {
    name: 'ignores the incarnation of a member record',
    patches: [
      {
        file: `${core}/members/member-record.ts`,
        find: '  if (a.incarnation !== b.incarnation) return a.incarnation > b.incarnation;\n',
        replace: '',
      },
    ],
    caughtBy: { test: `${core}/members/membership.test.ts` },
  },
  {
    name: 'does not refute a report of its own death',
    patches: [
      {
        file: `${core}/members/membership.ts`,
        find: "    const isWrong = claim.state !== 'alive' || supersedes(claim, self);",
        replace: "    const isWrong = claim.state === 'left' && supersedes(claim, self);",
      },
    ],
    caughtBy: { test: `${core}/members/membership.test.ts` },
  },
  {
    name: 'lets a newer heartbeat bring back a member that was forgotten',
    patches: [
      {
        file: `${core}/members/membership.ts`,
        find: 'this.#replace(member, forgottenRecord(member.digest), nowMs, notices);',
        replace:
          'this.#replace(member, { ...forgottenRecord(member.digest), heartbeat: member.digest.heartbeat }, nowMs, notices);',
      },
    ],
    caughtBy: { test: `${core}/members/membership.test.ts` },
  },
  {
    name: 'suspects a member later after a rest',
    patches: [
      {
        file: `${core}/gossip/gossip.ts`,
        find: 'contacted(peer.origin, nowMs - restedMs)',
        replace: 'contacted(peer.origin, nowMs)',
      },
    ],
    caughtBy: { test: `${core}/gossip/rounds.test.ts` },
  },
  {
    name: 'keeps resting after a commit',
    patches: [
      {
        file: `${core}/gossip/gossip.ts`,
        find: '    this.#rounds.noteChange(nowMs);\n    const self',
        replace: '    const self',
      },
    ],
    caughtBy: { test: `${core}/gossip/rounds.test.ts` },
  },
  {
    name: 'serves an entry that does not match its id',
    patches: [
      {
        file: `${views}/reading/segment-cache.ts`,
        find: 'if (equalBytes(leaf, id)) return toHex(id);',
        replace: 'return toHex(leaf);',
      },
    ],
    caughtBy: { test: 'cluster-node/src/integrity/corruption/scrubber.long.test.ts' },
  },
  {
    name: 'reports lag as a fork',
    patches: [
      {
        file: 'shared/src/contracts/cluster/compare-heads.ts',
        find: 'const rootB = sizeB === smaller ? b.root : ',
        replace: 'const rootB = sizeB >= smaller ? b.root : ',
      },
    ],
    caughtBy: { faults: ['slow-disk'] },
  },
  {
    name: "repairs with a segment without its origin's signature",
    patches: [
      {
        file: 'cluster-node/src/integrity/corruption/repair-segment.ts',
        find: "if (!checks.verifier.verify(head)) throw refused(record, 'the signature of its head is not valid');",
        replace: '',
      },
    ],
    caughtBy: { test: 'cluster-node/src/integrity/corruption/scrubber.long.test.ts' },
  },
  {
    name: 'leaves corrupted segments in service',
    patches: [
      {
        file: 'cluster-node/src/integrity/corruption/apply-finding.ts',
        find: "  if (present !== undefined) replaceSegments(batch, { kind: 'quarantine', key });\n",
        replace: '',
      },
    ],
    caughtBy: { test: 'cluster-node/src/integrity/corruption/repairs.test.ts' },
  },
  {
    name: 'accepts the erased form of messages that others still have',
    patches: [
      {
        file: `${core}/commits/erasure-guard.ts`,
        find: '    return ageMs > this.#smallestAgeMs || this.#hasWaited(segment.origin);',
        replace: '    return ageMs > Number.NEGATIVE_INFINITY || this.#hasWaited(segment.origin);',
      },
    ],
    caughtBy: { test: `${core}/commits/erasure-guard.test.ts` },
  },
  {
    name: 'erases a message without its copies',
    patches: [
      {
        file: 'cluster-node/src/publishing/erasure-writer.ts',
        find: 'ids.flatMap((id) => views.copiesOf(id))',
        replace: 'ids',
      },
    ],
    caughtBy: { test: 'test/sim/regressions/regressions.test.ts' },
  },
  {
    name: 'shows the next message with the key of an erased one only later',
    patches: [
      {
        file: 'cluster-node/src/views/indexed-log-store.ts',
        find: 'if (!this.erasures.any) return [];',
        replace: 'if (this !== undefined) return [];',
      },
    ],
    caughtBy: { test: 'test/sim/regressions/regressions.test.ts' },
  },
  {
    name: 'waits as long for silent peers as for others',
    patches: [
      {
        file: `${core}/gossip/flow-control.ts`,
        find: 'pace.slowUntilMs = isGood ? nowMs : nowMs + backOff * tookMs;',
        replace: 'pace.slowUntilMs = nowMs;',
      },
    ],
    caughtBy: { test: 'test/sim/silent-peer.test.ts' },
  },
  {
    name: 'forgets the pulls that have timed out',
    patches: [
      {
        file: `${core}/gossip/puller.ts`,
        find: 'const failedRequests = 256;',
        replace: 'const failedRequests = 0;',
      },
    ],
    caughtBy: { test: 'test/sim/sudden-delay.test.ts' },
  },
  {
    name: 'loses contact with members that left and came back immediately',
    patches: [
      {
        file: `${core}/members/membership.ts`,
        find: 'if (isGone(digest)) lost.push(digest);',
        replace: "if (digest.state === 'dead') lost.push(digest);",
      },
    ],
    caughtBy: { test: 'test/sim/regressions/regressions.test.ts' },
  },
  {
    name: 'does not show bodies that a repaired segment restores',
    patches: [
      {
        file: 'cluster-node/src/views/projection.ts',
        find: '  showReturned(batch, returned);\n',
        replace: '',
      },
    ],
    caughtBy: { test: 'cluster-node/src/integrity/corruption/scrubber.long.test.ts' },
  },
  {
    name: 'starts each digest of members at the same member',
    patches: [
      {
        file: `${core}/members/dissemination.ts`,
        find: '      if (!isIn && tried > 0) break;\n',
        replace: '',
      },
    ],
    caughtBy: { test: 'test/sim/regressions/regressions.test.ts' },
  },
  {
    name: 'considers member lists of equal length equal',
    patches: [
      {
        file: `${core}/members/member-sums.ts`,
        find: 'sum = (sum + startHash(member)) >>> 0',
        replace: 'sum = sum + 1',
      },
    ],
    caughtBy: { test: `${core}/members/member-sums.test.ts` },
  },
  {
    name: 'sends nothing to a peer that has all fragments of a longer form',
    patches: [
      {
        file: `${wire}/fragments.ts`,
        find: 'return missing.length === 0 ? fragments : missing;',
        replace: 'return missing;',
      },
    ],
    caughtBy: { test: `${wire}/fragments.test.ts` },
  },
  {
    name: 'uses a closing without all entries that it covers',
    patches: [
      {
        file: `${closed}/closed-logs.ts`,
        find: 'this.#flushedSize(origin) < size',
        replace: 'size < 0',
      },
    ],
    caughtBy: { test: `${closed}/closed-logs.test.ts` },
  },
  {
    name: 'leaves out what a node wrote after its log was closed',
    patches: [
      {
        file: `${closed}/closed-logs.ts`,
        find: 'if (closed.get(origin) !== size) summary',
        replace: 'if (!closed.has(origin)) summary',
      },
    ],
    caughtBy: { test: `${closed}/closed-logs.test.ts` },
  },
  ...queueMutants,
  ...conditionMutants,
  ...copyMutants,
  ...clockMutants,
  ...eligibilityMutants,
  ...pruningMutants,
  ...badMemberMutants,
];
