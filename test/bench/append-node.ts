import { setImmediate as turn } from 'node:timers/promises';
import type { EntryDraft } from '@grapevine/cluster-node/log/entry-draft.ts';
import { nodeHeadVerifier, signerFromKey } from '@grapevine/cluster-node/network/crypto/ed25519.ts';
import { nodeTreeHash } from '@grapevine/cluster-node/network/crypto/node-tree-hash.ts';
import type { NodeStore } from '@grapevine/cluster-node/node/node-store.ts';
import { openNodeStore } from '@grapevine/cluster-node/node/open-node-store.ts';
import { CommitPipeline } from '@grapevine/cluster-node/replication/core/commits/commit-pipeline.ts';
import { LogTips } from '@grapevine/cluster-node/replication/core/commits/log-tips.ts';
import { type PlacedPublish, Writer } from '@grapevine/cluster-node/replication/core/commits/writer.ts';
import { diskDirectory } from '@grapevine/cluster-node/store/data-directory/disk-directory.ts';
import { readOrCreateOriginKey } from '@grapevine/cluster-node/store/data-directory/origin-key.ts';
import { HybridClock } from '@grapevine/shared/log/hlc.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import type { Appender } from './append.ts';

/** More than 64 publishers can have queued. */
const maxQueueBytes = 1024 * 1024;

/**
 * The node's own path from a draft to the disk: encodes, hashes and signs it, and adds it to the tree and all views.
 * Without HTTP and gossip.
 */
export class NodeAppender implements Appender {
  readonly #store: NodeStore;
  readonly #writer: Writer;
  readonly #pipeline: CommitPipeline;
  /** Waiting publishes, which are acknowledged in order. */
  readonly #unacknowledged: ((placed: PlacedPublish) => void)[] = [];
  #isWriting = false;

  private constructor(store: NodeStore, secret: Uint8Array) {
    const tips = new LogTips(nodeTreeHash, nodeHeadVerifier, store.log, { allows: () => true });
    const signer = signerFromKey(secret);
    this.#store = store;
    this.#writer = new Writer(signer, tips, new HybridClock(), maxQueueBytes);
    this.#pipeline = new CommitPipeline(this.#writer);
  }

  static async open(dataDir: string): Promise<NodeAppender> {
    const store = await openNodeStore(dataDir);
    return new NodeAppender(store, readOrCreateOriginKey(diskDirectory(dataDir), systemRandom));
  }

  append(body: string): Promise<PlacedPublish> {
    const bytes = Buffer.from(body);
    const draft: EntryDraft = { topic: 'bench', author: 'bench', contentType: 'text/plain', headers: {}, body: bytes };
    if (!this.#writer.offer({ ticket: 0, drafts: [draft], acks: 1, deadlineMs: 0 })) {
      throw new Error('The queue is full.');
    }
    void this.#writeSoon();
    return new Promise((resolve) => this.#unacknowledged.push(resolve));
  }

  close(): Promise<void> {
    return this.#store.close();
  }

  /** Drafts that arrive in one turn of the event loop share a commit. */
  async #writeSoon(): Promise<void> {
    if (this.#isWriting) return;
    this.#isWriting = true;
    await turn();
    this.#isWriting = false;
    this.#write();
  }

  #write(): void {
    const next = this.#pipeline.next(Date.now(), true);
    if (next === undefined) return;
    void this.#store.log.commit(next.segments).then(() => {
      const { placed } = this.#pipeline.committed(next.commitId);
      const acknowledge = this.#unacknowledged.splice(0, placed.length);
      placed.forEach((one, i) => {
        acknowledge[i]?.(one);
      });
      this.#write();
    });
  }
}
