import type { ArchivedObject } from '../../store/archive-blocks.ts';
import { isRequested } from '../../store/erasure-notes/archived-remains.ts';
import { wasRequested } from '../../store/erasure-notes/erased-on-request.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { erasedIn } from '../objects.ts';

/** Returns the entries among `seqs`, which must ascend, that every other member has erased too. */
export type ErasedEverywhere = (origin: string, seqs: readonly number[]) => Promise<ReadonlySet<number>>;

/** The entries of an object that this node has erased. */
export interface ErasableBodies {
  /** The entries whose bodies may leave the archive. */
  readonly erases: ReadonlySet<number>;
  /** The entries whose bodies have to stay in the archive for now, because another member may still need them. */
  readonly staying: ReadonlySet<number>;
}

/**
 * All members share the archive. So a body leaves the archive only if its erasure was requested, or once every member
 * has erased it. Requested erasures must not wait for other members. So while an object has a requested erasure that is
 * not carried out yet, the members are not asked, and the object's expired bodies stay.
 */
export async function erasableBodies(
  data: KeyValueReader,
  erasedEverywhere: ErasedEverywhere,
  { segments }: ArchivedObject,
): Promise<ErasableBodies> {
  const origin = segments[0]?.origin ?? '';
  const erased = erasedIn(segments);
  const open = erased.filter((seq) => isRequested(data, { origin, seq }));
  // A backup or an orphan can bring back bodies whose requested erasure was carried out earlier.
  const earlier = erased.filter((seq) => wasRequested(data, origin, seq));
  const erases = new Set([...earlier, ...(open.length > 0 ? open : await erasedEverywhere(origin, erased))]);
  return { erases, staying: new Set(erased).difference(erases) };
}
