import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { membershipOf, messenger, membershipOptions as options, record, recordIn } from './member.fixture.ts';
import { Membership, maxMembers } from './membership.ts';

const stateOf = (membership: Membership, index: number): string | undefined => recordIn(membership, index)?.state;

/** Sends node-`index` enough requests to suspect it, and one more at `nowMs`. */
function ask(membership: Membership, index: number, nowMs: number): void {
  for (let question = 0; question < 3; question++) membership.contacted(record(index).origin, nowMs);
}

describe('membership: suspicion', () => {
  it('marks a member without responses as suspect, then as dead', () => {
    const membership = membershipOf(record(1), record(2));
    ask(membership, 2, 100);
    membership.sweep(2_100);
    assert.equal(stateOf(membership, 2), 'alive');
    assert.deepEqual(membership.sweep(2_101), [{ kind: 'state', name: 'node-2', state: 'suspect' }]);
    membership.sweep(12_101);
    assert.equal(stateOf(membership, 2), 'suspect');
    membership.sweep(12_102);
    assert.equal(stateOf(membership, 2), 'dead');
    assert.deepEqual(membership.someLost()?.udp, record(2).udp);
    assert.deepEqual(membership.reachable(), []);
  });

  it('does not suspect members that were not contacted or that responded', () => {
    const membership = membershipOf(record(1), record(2), record(3));
    ask(membership, 3, 0);
    membership.heardFrom(record(3).origin);
    membership.sweep(50_000);
    assert.deepEqual([stateOf(membership, 2), stateOf(membership, 3)], ['alive', 'alive']);
  });

  it('does not suspect a member after one or two requests, because datagrams get lost', () => {
    const membership = membershipOf(record(1), record(2));
    membership.contacted(record(2).origin, 0);
    membership.contacted(record(2).origin, 10);
    membership.sweep(50_000);
    assert.equal(stateOf(membership, 2), 'alive');
    assert.equal(membership.unresponsive().length, 1);
    membership.contacted(record(2).origin, 50_000);
    membership.sweep(50_001);
    assert.equal(stateOf(membership, 2), 'suspect');
  });

  it('restarts the timeout of a member that others report as alive, and keeps contacting it', () => {
    const membership = membershipOf(record(1), record(2));
    ask(membership, 2, 0);
    membership.merge([record(2, { heartbeat: 5 })], messenger, 1_500);
    assert.equal(membership.unresponsive().length, 1);
    ask(membership, 2, 1_600);
    membership.sweep(3_500);
    assert.equal(stateOf(membership, 2), 'alive');
    membership.sweep(3_501);
    assert.equal(stateOf(membership, 2), 'suspect');
  });

  it('does not count the time in which this process was suspended', () => {
    const others = Array.from({ length: 20 }, (_, i) => record(i + 2));
    const membership = membershipOf(record(1), ...others, record(30, { state: 'suspect' }));
    for (const index of others.keys()) ask(membership, index + 2, 0);
    membership.forgive(60_000);
    membership.sweep(60_000);
    assert.equal(membership.reachable().length, 21);
  });

  it('waits longer if this node is late itself or is suspected by others', () => {
    const membership = membershipOf(record(1), record(2));
    membership.health.round(201, 200);
    membership.merge([record(1, { state: 'suspect' })], messenger, 0);
    ask(membership, 2, 0);
    membership.sweep(6_000);
    assert.equal(stateOf(membership, 2), 'alive');
    membership.sweep(6_001);
    assert.equal(stateOf(membership, 2), 'suspect');
  });

  it('waits longer before a suspect is dead in a large cluster, where news takes longer', () => {
    const others = Array.from({ length: 1_000 }, (_, i) => record(i + 2));
    const membership = membershipOf(record(1), ...others);
    membership.merge([record(2, { state: 'suspect' })], messenger, 0);
    membership.sweep(12_000);
    assert.equal(stateOf(membership, 2), 'suspect');
    membership.sweep(12_001);
    assert.equal(stateOf(membership, 2), 'dead');
  });
});

describe('membership: conflicting records', () => {
  it('refutes a suspicion of itself with a higher incarnation, which wins on every node', () => {
    const accused = membershipOf(record(1));
    accused.merge([record(1, { state: 'suspect', incarnation: 4 })], messenger, 0);
    assert.equal(accused.self.incarnation, 5);
    const other = membershipOf(record(9), record(1));
    other.merge([record(1, { state: 'dead', incarnation: 4, heartbeat: 99 })], messenger, 0);
    other.merge([accused.self], messenger, 0);
    assert.equal(stateOf(other, 1), 'alive');
  });

  it('refutes wrong records of itself: another address, or an incarnation that it never had', () => {
    const membership = membershipOf(record(1));
    membership.merge([record(1, { incarnation: 7, udp: { host: 'elsewhere', port: 1 } })], messenger, 0);
    assert.equal(membership.self.incarnation, 8);
    assert.equal(membership.self.udp.host, '127.0.0.1');
  });

  it('tolerates the highest incarnation that can be forged', () => {
    const membership = membershipOf(record(1));
    membership.merge([record(1, { incarnation: 2 ** 32 - 1, state: 'dead' })], messenger, 0);
    assert.ok(membership.self.incarnation < 2 ** 32);
  });

  it('does not outbid a start in the far future, because its own next start could not be later', () => {
    const membership = membershipOf(record(1));
    membership.merge([record(1, { origin: 'f'.repeat(32), bootEpoch: 2 ** 48 - 2 })], messenger, 0);
    assert.equal(membership.self.bootEpoch, 1_000);
    assert.notEqual(membership.superseded, undefined);
  });

  it('ignores a suspicion of an earlier process and its own old records', () => {
    const membership = membershipOf(record(1, { incarnation: 7 }));
    membership.merge([record(1, { bootEpoch: 999, state: 'dead', incarnation: 90 })], messenger, 0);
    membership.merge([record(1, { incarnation: 6, heartbeat: 99 })], messenger, 0);
    assert.equal(membership.self.incarnation, 7);
    assert.equal(membership.superseded, undefined);
  });

  it('is not affected by replayed records', () => {
    const membership = membershipOf(record(1), record(2, { heartbeat: 3 }));
    const lives = [record(2, { heartbeat: 2 }), record(2, { heartbeat: 3 })];
    membership.merge([record(2, { state: 'dead', heartbeat: 3 })], messenger, 0);
    assert.deepEqual(membership.merge([...lives, ...lives], messenger, 0), []);
    assert.equal(stateOf(membership, 2), 'dead');
    membership.merge([record(2, { incarnation: 2 })], messenger, 0);
    membership.merge([record(2, { state: 'dead', heartbeat: 3 })], messenger, 0);
    assert.equal(stateOf(membership, 2), 'alive');
  });

  it('ignores a heartbeat that decreases', () => {
    const membership = membershipOf(record(1), record(2, { heartbeat: 10 }));
    ask(membership, 2, 0);
    membership.merge([record(2, { heartbeat: 9 })], messenger, 1_900);
    membership.sweep(2_001);
    assert.equal(stateOf(membership, 2), 'suspect');
    assert.equal(recordIn(membership, 2)?.heartbeat, 10);
  });

  it('a node that was cut off cannot convince others that all members are dead', () => {
    const others = Array.from({ length: 9 }, (_, i) => i + 2);
    const cutOff = membershipOf(record(1), ...others.map((index) => record(index, { heartbeat: 5 })));
    for (const index of others) ask(cutOff, index, 0);
    cutOff.sweep(2_001);
    cutOff.sweep(20_000);
    assert.deepEqual(cutOff.reachable(), []);
    const majority = membershipOf(record(2), ...others.map((index) => record(index, { heartbeat: 100 })));
    majority.merge(cutOff.records(), record(1).origin, 20_000);
    assert.deepEqual(
      others.slice(1).map((index) => stateOf(majority, index)),
      others.slice(1).map(() => 'alive'),
    );
    cutOff.merge(majority.records(), record(2).origin, 20_000);
    assert.equal(cutOff.reachable().length, 9);
  });

  it('accepts a new address, and also tries the old one for a while', () => {
    const membership = membershipOf(record(1), record(2));
    const moved = record(2, { bootEpoch: 1_001, udp: { host: '10.0.0.2', port: 9 } });
    membership.merge([moved], messenger, 100);
    assert.deepEqual(recordIn(membership, 2), moved);
    assert.deepEqual(membership.someLost()?.udp, record(2).udp);
    membership.sweep(60_101);
    assert.equal(membership.someLost(), undefined);
  });

  it('accepts the new origin of a member that lost its disk', () => {
    const membership = membershipOf(record(1), record(2));
    const reborn = record(2, { origin: 'f'.repeat(32), bootEpoch: 1_001 });
    membership.merge([reborn], reborn.origin, 0);
    assert.equal(membership.byOrigin(reborn.origin)?.name, 'node-2');
    assert.equal(membership.byOrigin(record(2).origin), undefined);
  });

  it('accepts a new name, and forgets the old one once it is dead', () => {
    const membership = membershipOf(record(1), record(2));
    membership.merge([record(3, { origin: record(2).origin, bootEpoch: 1_001 })], record(2).origin, 0);
    assert.equal(membership.byOrigin(record(2).origin)?.name, 'node-3');
    membership.merge([record(2, { state: 'dead' })], messenger, 0);
    membership.sweep(60_001);
    assert.equal(recordIn(membership, 2), undefined);
    assert.equal(membership.byOrigin(record(2).origin)?.name, 'node-3');
  });

  it('does not contact members without a common protocol version', () => {
    const foreign = record(2, { versions: { lowest: 200, highest: 201 } });
    const membership = membershipOf(record(1), foreign);
    assert.deepEqual(membership.reachable(), []);
    assert.equal(stateOf(membership, 2), 'alive');
  });
});

describe('membership: leaving', () => {
  it('is seen as left by all, is contacted only as a lost member, and is not considered dead', () => {
    const leaver = membershipOf(record(2));
    leaver.leave();
    assert.deepEqual([leaver.self.state, leaver.self.heartbeat], ['left', 1]);
    const membership = membershipOf(record(1), record(2));
    ask(membership, 2, 0);
    membership.merge([leaver.self], record(2).origin, 10);
    membership.merge([record(2, { state: 'dead', heartbeat: 1 })], messenger, 20);
    membership.sweep(50_000);
    assert.equal(stateOf(membership, 2), 'left');
    assert.deepEqual([membership.reachable(), membership.unresponsive()], [[], []]);
    assert.deepEqual(membership.someLost()?.udp, record(2).udp);
  });

  it('stays `left` whatever others report', () => {
    const leaver = membershipOf(record(2));
    leaver.leave();
    leaver.merge([record(2, { state: 'suspect', incarnation: 9 })], messenger, 0);
    assert.deepEqual([leaver.self.state, leaver.self.incarnation], ['left', 1]);
  });

  it('can return', () => {
    const membership = membershipOf(record(1), record(2));
    membership.merge([record(2, { state: 'left', heartbeat: 900 })], messenger, 0);
    membership.merge([record(2, { bootEpoch: 2_000, incarnation: 0 })], messenger, 1);
    assert.equal(stateOf(membership, 2), 'alive');
    assert.equal(membership.reachable().length, 1);
  });
});

describe('membership: forgetting', () => {
  it('forgets a member that has been gone for long, and does not add it again from records of others', () => {
    const membership = membershipOf(record(1), record(2), record(3));
    const gone = [record(2, { state: 'dead' }), record(3, { state: 'left' })];
    membership.merge(gone, messenger, 1_000);
    membership.sweep(61_000);
    assert.equal(membership.records().length, 3);
    membership.sweep(61_001);
    assert.equal(membership.records().length, 1);
    membership.merge(gone, messenger, 61_002);
    assert.equal(membership.records().length, 1);
    membership.merge([record(2, { bootEpoch: 1_001 })], messenger, 61_003);
    assert.equal(stateOf(membership, 2), 'alive');
  });

  it('stays limited under churn: the member that has been gone for longest is removed, live ones stay', () => {
    const membership = membershipOf(record(1));
    for (let index = 2; index < 2 + maxMembers; index++) {
      membership.merge([record(index)], messenger, index);
      if (index < 100) membership.merge([record(index, { state: 'dead' })], messenger, index);
    }
    membership.merge([record(9_000), record(9_001)], messenger, 10_000);
    assert.equal(membership.records().length, 1 + maxMembers);
    assert.deepEqual([stateOf(membership, 2), stateOf(membership, 3)], [undefined, undefined]);
    assert.deepEqual([stateOf(membership, 4), stateOf(membership, 9_001)], ['dead', 'alive']);
    const full = membershipOf(record(1), ...Array.from({ length: maxMembers + 5 }, (_, i) => record(i + 2)));
    assert.equal(full.records().length, 1 + maxMembers);
    assert.equal(stateOf(full, maxMembers + 2), undefined);
  });
});

describe('membership: forgetting a member that an operator names', () => {
  const namesIn = (membership: Membership): string[] => membership.records().map(({ name }) => name);
  /** Returns the membership of node-1, which has forgotten node-2. */
  const forgetting = (state: 'dead' | 'left', ...others: Parameters<typeof record>[]): Membership => {
    const membership = membershipOf(record(1), record(2), ...others.map((other) => record(...other)));
    membership.merge([record(2, { state })], messenger, 0);
    assert.deepEqual(membership.forget('node-2', 10), [{ kind: 'forgotten', name: 'node-2' }]);
    assert.equal(membership.byOrigin(record(2).origin), undefined);
    return membership;
  };

  it('removes a dead or left member on every node, even if that node has a newer heartbeat of it', () => {
    for (const state of ['dead', 'left'] as const) {
      const first = forgetting(state, [3]);
      assert.deepEqual(namesIn(first), ['node-1', 'node-3']);
      for (const known of [record(2), record(2, { state: 'suspect', heartbeat: 900 })]) {
        const other = membershipOf(record(3), record(1), known);
        assert.deepEqual(other.merge(first.digest(6, 1_000), record(1).origin, 0), [
          { kind: 'forgotten', name: 'node-2' },
        ]);
        assert.deepEqual(namesIn(other), ['node-3', 'node-1']);
        first.merge([known], record(3).origin, 20);
        assert.deepEqual(namesIn(first), ['node-1', 'node-3']);
      }
    }
  });

  it('changes nothing for a member that is alive, suspect, unknown or already forgotten', () => {
    const membership = membershipOf(record(1), record(2), record(3, { state: 'suspect' }), record(4));
    membership.merge([record(4, { state: 'left' })], messenger, 0);
    membership.forget('node-4', 0);
    for (const name of ['node-1', 'node-2', 'node-3', 'node-4', 'node-9']) {
      assert.deepEqual(membership.forget(name, 10), [], name);
    }
    assert.deepEqual(namesIn(membership), ['node-1', 'node-2', 'node-3']);
  });

  it('the member returns with its next start', () => {
    const membership = forgetting('dead');
    membership.merge([record(2, { bootEpoch: 1_001, incarnation: 0 })], record(2).origin, 20);
    assert.equal(stateOf(membership, 2), 'alive');
  });

  it('a member that was only cut off learns of it from the next response, and returns', () => {
    const membership = forgetting('dead', ...Array.from({ length: 40 }, (_, i): [number] => [i + 3]));
    for (let round = 0; round < 200; round++) membership.digest(6, 1_000);
    const cutOff = membershipOf(record(2, { heartbeat: 70 }), record(1));
    membership.merge([cutOff.self], record(2).origin, 20);
    assert.equal(membership.sender(record(2).origin)?.name, 'node-2');
    cutOff.merge(membership.digest(6, 1_000), record(1).origin, 20);
    membership.merge([cutOff.self], record(2).origin, 20);
    assert.equal(stateOf(membership, 2), 'alive');
  });

  it('does not return through a node that was away meanwhile', () => {
    const membership = forgetting('dead');
    membership.sweep(60_000);
    membership.merge([record(2)], messenger, 60_000);
    assert.deepEqual(namesIn(membership), ['node-1']);
    membership.sweep(60_011);
    assert.deepEqual(membership.forgotten(), []);
    assert.equal(membership.counts.forgotten, 1);
  });
});

describe('membership: two processes with one name or one origin', () => {
  const later = record(1, { bootEpoch: 1_001, origin: 'f'.repeat(32), udp: { host: '10.0.0.9', port: 1 } });

  it('a restarted node wins over its earlier process on a lost disk whose clock was ahead', () => {
    const membership = membershipOf(record(1));
    assert.deepEqual(membership.merge([later], messenger, 0), [{ kind: 'outbid', claim: later, bootEpoch: 1_002 }]);
    assert.deepEqual([membership.self.bootEpoch, membership.superseded], [1_002, undefined]);
    const other = membershipOf(record(9), later);
    other.merge([membership.self], record(1).origin, 0);
    assert.equal(other.byOrigin(record(1).origin)?.name, 'node-1');
  });

  it('the one that started earlier is soon superseded for good', () => {
    const [early, late] = [membershipOf(record(1)), membershipOf(later)];
    for (let round = 0; round < 10; round++) {
      early.merge([late.self], later.origin, round);
      late.merge([early.self], record(1).origin, round);
    }
    assert.equal(late.superseded, undefined);
    assert.deepEqual(early.superseded, late.self);
    const { self } = early;
    assert.deepEqual(early.merge([late.self, { ...self, state: 'suspect' }], messenger, 99), []);
    assert.deepEqual(early.self, self);
  });

  it('a copy with the same origin and another name also supersedes', () => {
    const membership = membershipOf(record(1));
    const copy = record(5, { origin: record(1).origin, bootEpoch: 1_001 });
    assert.deepEqual(membership.merge([copy], messenger, 0), [{ kind: 'superseded', by: copy }]);
    assert.deepEqual(membership.superseded, copy);
  });

  it('if both started in the same millisecond, exactly one is superseded', () => {
    const both = [membershipOf(record(1)), membershipOf(record(1, { origin: 'f'.repeat(32) }))];
    for (let round = 0; round < 10; round++) {
      const records = both.map(({ self }) => self);
      for (const membership of both) membership.merge(records, messenger, round);
    }
    assert.equal(both.filter(({ superseded }) => superseded !== undefined).length, 1);
  });

  it('the one that started later ignores its predecessor and its own earlier process', () => {
    const membership = membershipOf(later, record(1), record(1, { origin: later.origin, state: 'dead', heartbeat: 9 }));
    assert.equal(membership.superseded, undefined);
  });

  it('all members see the conflict while the earlier process is running, and only then', () => {
    for (const membership of [membershipOf(record(9), later), membershipOf(later)]) {
      const speak = (heartbeat: number, nowMs: number) =>
        membership.merge([record(1, { heartbeat })], record(1).origin, nowMs);
      assert.deepEqual(speak(5, 0), []);
      assert.deepEqual(speak(5, 1), [], 'a repeated datagram is no sign of life');
      assert.equal(membership.rivalOf('node-1'), undefined);
      assert.deepEqual(speak(6, 2), [
        { kind: 'name-conflict', name: 'node-1', member: later.origin, rival: record(1).origin },
      ]);
      assert.deepEqual(speak(7, 3), []);
      assert.equal(membership.rivalOf('node-1'), record(1).origin);
      membership.sweep(60_004);
      assert.equal(membership.rivalOf('node-1'), undefined);
    }
  });

  it('old records that others pass on do not count as a conflict', () => {
    const membership = membershipOf(record(9), later);
    for (let heartbeat = 0; heartbeat < 5; heartbeat++) {
      membership.merge([record(1, { heartbeat })], messenger, heartbeat);
    }
    assert.equal(membership.rivalOf('node-1'), undefined);
  });
});

describe('membership: the digest', () => {
  it('contains this node, then news, then the others in turn', () => {
    const membership = membershipOf(record(1), ...Array.from({ length: 12 }, (_, i) => record(i + 2)));
    const seen = new Set<string>();
    for (let round = 0; round < 40; round++) {
      const digest = membership.digest(6, 1_000);
      assert.equal(digest.length, 6);
      assert.ok(digest.some(({ name }) => name === 'node-1'));
      assert.deepEqual(
        digest,
        digest.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
      );
      for (const { name } of digest) seen.add(name);
    }
    assert.equal(seen.size, 13);
    assert.equal(membership.digest(6, 220).length, 3);
    membership.merge([record(13, { state: 'suspect' })], messenger, 0);
    assert.ok(membership.digest(3, 1_000).some(({ state }) => state === 'suspect'));
  });

  it('contains all members in turn if few fit, and skips those that never fit', () => {
    const host = 'h'.repeat(250);
    const wide = record(9, { udp: { host, port: 1 } });
    const membership = membershipOf(record(1), wide, ...Array.from({ length: 4 }, (_, i) => record(i + 2)));
    const seen = new Set<string>();
    for (let round = 0; round < 200; round++) membership.digest(6, 220);
    for (let round = 0; round < 4; round++) for (const { name } of membership.digest(6, 220)) seen.add(name);
    assert.deepEqual([...seen].sort(), ['node-1', 'node-2', 'node-3', 'node-4', 'node-5']);
  });

  it('spreads a suspicion and its refutation in a few times log2 n rounds each', () => {
    const count = 200;
    const random = new SeededRandom(3);
    const allRecords = Array.from({ length: count }, (_, i) => record(i));
    const nodes = allRecords.map((self) => new Membership(self, options, random));
    for (const node of nodes) {
      node.merge(allRecords, messenger, 0);
      // Initially, every record is news. Wait until that is over.
      for (let round = 0; round < 5_000; round++) node.digest(6, 1_000);
    }
    const [accused, ...others] = nodes;
    assert.ok(accused !== undefined);
    const rounds = (among: readonly Membership[], state: string): number => {
      for (let round = 1; ; round++) {
        assert.ok(round <= 3 * Math.log2(count), `some members do not see node-0 as ${state} after ${round} rounds`);
        for (const node of among) {
          const other = among[random.below(among.length)] ?? node;
          const [question, answer] = [node.digest(6, 1_000), other.digest(6, 1_000)];
          other.merge(question, node.self.origin, 0);
          node.merge(answer, other.self.origin, 0);
        }
        if (others.every((node) => stateOf(node, 0) === state)) return round;
      }
    };
    others[0]?.merge([record(0, { state: 'suspect' })], messenger, 0);
    rounds(others, 'suspect');
    rounds(nodes, 'alive');
    assert.equal(accused.self.incarnation, 2);
  });
});
