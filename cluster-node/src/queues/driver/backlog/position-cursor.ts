import { requireCursor } from '@grapevine/shared/contracts/positions/client-positions.ts';
import { decodeCursor, encodeCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { type OrderPosition, positionOf, toOrderPosition } from '../../../views/postings.ts';

export function cursorOf(position: OrderPosition): string {
  return encodeCursor(positionOf(position));
}

/** The reverse of `cursorOf`. Throws `INVALID_CURSOR`. */
export function positionAtCursor(cursor: string): OrderPosition {
  requireCursor('after', cursor);
  return toOrderPosition(decodeCursor(cursor));
}
