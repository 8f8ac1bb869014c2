import { requireCursor } from '@grapevine/shared/contracts/positions/client-positions.ts';
import { decodeCursor, encodeCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { placeOf, positionOf, type TopicPlace } from '../../../views/postings.ts';

export function cursorOf(place: TopicPlace): string {
  return encodeCursor(positionOf(place));
}

/** The reverse of `cursorOf`. Throws `INVALID_CURSOR`. */
export function placeAt(cursor: string): TopicPlace {
  requireCursor('after', cursor);
  return placeOf(decodeCursor(cursor));
}
