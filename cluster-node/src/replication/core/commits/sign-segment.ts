import type { Entry } from '@grapevine/shared/log/entry.ts';
import { type HeadSigner, headBytes } from '@grapevine/shared/log/head.ts';
import { beginSegment } from '../../../log/segment.ts';
import type { CheckedSegment } from '../../../store/log-store.ts';
import type { LogTips } from './log-tips.ts';

/**
 * Appends entries, which must continue the signer's log, to its tip, and returns their segment. The same entries always
 * give the same bytes.
 */
export function signSegment(entries: readonly Entry[], signer: HeadSigner, tips: LogTips): CheckedSegment {
  const { origin, publicKey } = signer;
  const { records, close } = beginSegment(entries);
  const { frontier, leafHashes, nodes } = tips.grow(origin, records);
  const head = { origin, size: frontier.size, root: frontier.root(), hlc: entries.at(-1)?.hlc ?? 0n };
  const segment = close({ ...head, publicKey, signature: signer.sign(headBytes(head)) });
  tips.advance(origin, frontier);
  return { segment, entries, leafHashes, nodes };
}
