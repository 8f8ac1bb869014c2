import type { HeadSigner } from '@grapevine/shared/log/head.ts';
import { HybridClock } from '@grapevine/shared/log/hlc.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { ClosedLogs } from '../../../closed-logs/closed-logs.ts';
import type { EntryDraft } from '../../../log/entry-draft.ts';
import { decodeSegment, encodeSegment, type Segment, type SegmentRecord } from '../../../log/segment.ts';
import { nodeHeadVerifier, signerFromKey } from '../../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import type { CheckedSegment } from '../../../store/log-store.ts';
import type { LogReader } from '../ports.ts';
import { LogTips } from './log-tips.ts';
import { Writer } from './writer.ts';

/** A log without entries. */
export const emptyLog: LogReader = {
  heads: () => [],
  segmentsFrom: () => [],
  closedLogs: new ClosedLogs(() => 0),
  tree: () => ({
    node: () => {
      throw new Error('An empty log has no nodes.');
    },
  }),
};

export function tipsOver(log: LogReader = emptyLog, allowsErased = true): LogTips {
  return new LogTips(nodeTreeHash, nodeHeadVerifier, log, {
    allows: ({ records }) => allowsErased || records.every(({ kind }) => kind === 'entry'),
  });
}

export function draft(bodyBytes = 10): EntryDraft {
  return { topic: 'a', author: 'b', contentType: 'text/plain', headers: {}, body: new Uint8Array(bodyBytes) };
}

/** An origin that writes segments, for tests of nodes that receive them. */
export class TestOrigin {
  readonly signer: HeadSigner;
  readonly writer: Writer;
  readonly tips = tipsOver();
  #ticket = 0;

  constructor(seed: number, queueBytes = 64 * 1024 * 1024) {
    this.signer = signerFromKey(new SeededRandom(seed).bytes(32));
    this.writer = new Writer(this.signer, this.tips, new HybridClock(), queueBytes);
  }

  /** Returns segments with these drafts, published together. */
  write(...drafts: EntryDraft[]): CheckedSegment[] {
    this.writer.offer({ ticket: this.#ticket++, drafts, acks: 1, deadlineMs: 0 });
    return this.writer.write(1_700_000_000_000, Number.POSITIVE_INFINITY).segments;
  }

  /** Returns one segment with `count` small entries. */
  segment(count = 1): CheckedSegment {
    const [segment] = this.write(...Array.from({ length: count }, () => draft()));
    if (segment === undefined) throw new Error('The writer wrote nothing.');
    return segment;
  }
}

/** Returns what remains of a segment after retention has erased all its bodies. */
export function withoutBodies({ segment, leafHashes }: CheckedSegment): Segment {
  const records = segment.records.map((_, i): SegmentRecord => {
    return { kind: 'erased', leafHash: leafHashes.slice(i * 32, (i + 1) * 32) };
  });
  return decodeSegment(encodeSegment({ ...segment, records }));
}

/** Returns a log reader for segments of one origin, like one for a disk. */
export function logOf(segments: readonly CheckedSegment[]): Pick<LogReader, 'segmentsFrom'> {
  return {
    segmentsFrom(origin, seq, maxBytes) {
      const found: Uint8Array[] = [];
      let bytes = 0;
      for (const { segment } of segments) {
        if (segment.origin !== origin || segment.head.size <= seq) continue;
        if (found.length > 0 && bytes + segment.bytes.length > maxBytes) break;
        found.push(segment.bytes);
        bytes += segment.bytes.length;
      }
      return found;
    },
  };
}
