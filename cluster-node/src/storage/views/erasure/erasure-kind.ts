import type { ErasedMessage } from '@grapevine/shared/contracts/node-api.ts';
import type { WriteKind } from '../../store/disk/reserve-shares.ts';
import type { Views } from '../views.ts';

/** What an erasure takes at most for each message that it names: its part of the record, a signature and indexes. */
const bytesPerMessage = 2_048;

/** Returns how an erasure counts for the disk's reserve. One that erases nothing is only more data. */
export function erasureKind(views: Pick<Views, 'message'>, messages: readonly ErasedMessage[]): WriteKind {
  const stored = messages.flatMap(({ id }) => views.message(id)?.entry ?? []);
  if (stored.length === 0) return 'new';
  const freedBytes = stored.reduce((sum, { body }) => sum + (body?.length ?? 0), 0);
  return freedBytes > bytesPerMessage * messages.length ? 'upkeep' : 'freeing';
}
