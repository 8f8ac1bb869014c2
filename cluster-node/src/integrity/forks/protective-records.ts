import type { RewrittenRecords } from '@grapevine/shared/contracts/cluster/repair.ts';
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { erasuresTopic, recordMark, revocationsTopic } from '@grapevine/shared/log/internal-topics.ts';
import { hashAt } from '@grapevine/shared/merkle/tree-hash.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';
import { corrupted } from '../../store/corruption.ts';
import { erasedBy } from '../../views/erasure/requested-erasures.ts';
import type { FoundSegment } from '../corruption/read-segment.ts';

/** Records that are written at the same time, so that they share a commit. At most a few megabytes. */
const maxPending = 64;

/**
 * Copies the records of a rejected branch whose loss would expose something: revocations, and all kinds of records in
 * the topic of erasures. These records name no position in their own log and never undo each other, so a copy means the
 * same in any log, and a second copy does no harm. That is not true of schemas and of the records of groups, where a
 * late copy could undo a later change.
 */
export class ProtectiveRecords {
  readonly counts: RewrittenRecords = { revocations: 0, erasures: 0 };
  readonly #write: (record: EntryDraft) => Promise<unknown>;
  readonly #tree: NodeReader;
  #pending: EntryDraft[] = [];

  /** `tree` is the tree of the rejected branch. `write` resolves once a record is on disk. */
  constructor(tree: NodeReader, write: (record: EntryDraft) => Promise<unknown>) {
    this.#tree = tree;
    this.#write = write;
  }

  /**
   * Adds such records of the next segment, from entry `from` on. Throws `DataCorruption`, and the errors of `write`.
   */
  async add({ entries, leafHashes }: FoundSegment, from: number): Promise<void> {
    for (const [i, entry] of entries.entries()) {
      if (entry?.body?.[0] !== recordMark || entry.seq < from) continue;
      const { origin, seq, topic, author, contentType, headers, body } = entry;
      if (topic !== revocationsTopic && topic !== erasuresTopic) continue;
      // The hash is checked here, because this node signs the copy, and nobody could notice corruption afterwards.
      if (!equalBytes(hashAt(leafHashes, i), this.#tree.node(0, seq)))
        throw corrupted(`Entry ${origin}/${seq} does not match its hash: repair this log first.`, { origin, seq });
      if (topic === revocationsTopic) this.counts.revocations += 1;
      this.counts.erasures += erasedBy(entry).length;
      if (this.#pending.push({ topic, author, contentType, headers, body }) === maxPending) await this.flush();
    }
  }

  /** Resolves once all added records are on disk, in their order. */
  async flush(): Promise<void> {
    const records = this.#pending;
    this.#pending = [];
    await Promise.all(records.map((record) => this.#write(record)));
  }
}
