import type { HeadSigner } from '@grapevine/shared/log/head.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';
import { nodeHeadVerifier, signerFromKey } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import type { Address, MemberDigest } from '../../network/wire/messages.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import type { ReplicaEffect, ReplicaEvent } from './events.ts';
import { record } from './members/member.fixture.ts';
import { Replica, type ReplicaOptions } from './replica.ts';

export type Sent = Extract<ReplicaEffect, { type: 'send' }>;

export interface TestReplicaOptions {
  /** The number of the replica in its test. Determines its name, origin and address. */
  readonly index: number;
  readonly seeds?: readonly Address[];
  readonly changes?: Partial<ReplicaOptions>;
  readonly self?: Partial<MemberDigest>;
}

/** A replica with an in-memory store and a clock that the test controls. */
export class TestReplica {
  readonly replica: Replica;
  readonly signer: HeadSigner;
  readonly self: MemberDigest;
  /** All its effects, in order. */
  readonly effects: ReplicaEffect[] = [];
  nowMs = 1_000;
  readonly store: MemoryLogStore;

  private constructor({ index, seeds = [], changes, self }: TestReplicaOptions, store: MemoryLogStore) {
    const random = new SeededRandom(index);
    this.signer = signerFromKey(random.bytes(32));
    this.self = record(index, { origin: this.signer.origin, incarnation: 0, ...self });
    this.store = store;
    this.replica = new Replica(
      {
        self: this.self,
        seeds,
        expectsPeers: false,
        intervalMs: 200,
        fanout: 2,
        pushes: true,
        maxDatagramBytes: 1_400,
        seedsOnly: false,
        suspectAfterMs: 2_000,
        deadAfterMs: 10_000,
        forgetAfterMs: 3_600_000,
        queueBytes: 64 * 1024 * 1024,
        catchUpBytes: 1024 * 1024 * 1024,
        smallestRetentionMs: Number.POSITIVE_INFINITY,
        ...changes,
      },
      { log: store.log, hash: nodeTreeHash, verifier: nodeHeadVerifier, signer: this.signer, random },
    );
  }

  static async start(options: TestReplicaOptions): Promise<TestReplica> {
    return new TestReplica(options, await MemoryLogStore.open(nodeTreeHash));
  }

  get sent(): readonly Sent[] {
    return this.effects.filter((effect) => effect.type === 'send');
  }

  /** Processes an event and the results of the commits that follow from it. Returns all effects. */
  async step(event: ReplicaEvent): Promise<readonly ReplicaEffect[]> {
    const now = { wallMs: 1_700_000_000_000 + this.nowMs, monotonicMs: this.nowMs };
    const effects = this.replica.step(event, now);
    this.effects.push(...effects);
    const all = [...effects];
    for (const effect of effects) {
      if (effect.type !== 'commit') continue;
      await this.store.log.commit(effect.segments);
      all.push(...(await this.step({ type: 'committed', commitId: effect.commitId })));
    }
    return all;
  }

  publish(...drafts: EntryDraft[]): Promise<readonly ReplicaEffect[]> {
    return this.step({ type: 'publish', orders: [{ ticket: 1, drafts, acks: 1, timeoutMs: 0 }] });
  }

  /** Advances the clock by `ms` and wakes the replica whenever it is due. */
  async pass(ms: number): Promise<void> {
    const endMs = this.nowMs + ms;
    while (this.nowMs < endMs) {
      this.nowMs = Math.max(this.nowMs + 1, Math.min(endMs, this.replica.wakeAtMs));
      await this.step({ type: 'wake' });
    }
  }
}
