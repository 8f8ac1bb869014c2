import { requireCursor } from '@grapevine/shared/contracts/positions/client-positions.ts';
import { decodeCursor, encodeCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { hlcFromHex, hlcToHex } from '@grapevine/shared/log/hlc.ts';
import type { TopicPlace } from '../../../storage/views/postings.ts';

export function cursorOf({ hlc, origin, seq }: TopicPlace): string {
  return encodeCursor({ hlc: hlcToHex(hlc), origin, seq });
}

/** The reverse of `cursorOf`. Throws `INVALID_CURSOR`. */
export function placeOf(cursor: string): TopicPlace {
  requireCursor('after', cursor);
  const { hlc, ...place } = decodeCursor(cursor);
  return { ...place, hlc: hlcFromHex(hlc) };
}
