/** Cursors for the position of a reader before and after a page of a topic. */

import type { MessagesResponse } from '@grapevine/shared/contracts/node-api.ts';
import {
  decodeCursor,
  encodeCursor,
  notACursor,
  splitCursor,
  type TopicPosition,
} from '@grapevine/shared/contracts/positions/cursor.ts';
import { decodeWatermarks, encodeWatermarks } from '@grapevine/shared/contracts/positions/watermarks.ts';
import { type OrderPosition, positionOf, toOrderPosition } from '../../views/postings.ts';
import { type Clocks, ReadProgress } from '../../views/reading/read-progress.ts';
import type { Page, PageQuery } from '../../views/topic-pages.ts';

interface PageParameters {
  readonly after?: string | undefined;
  readonly before?: string | undefined;
  readonly direction: 'forward' | 'backward';
}

type PageBounds = Pick<PageQuery, 'direction' | 'after' | 'before' | 'progress'>;

/** Returns where a page lies. `watermarks` is the header of the request. Throws `INVALID_CURSOR`. */
export function boundsOf({ after, before, direction }: PageParameters, watermarks: string): PageBounds {
  const upper = before === undefined ? {} : { before: decodeCursor(before) };
  if (after === undefined) return { direction, ...upper };
  const position = decodeCursor(after);
  const bounds = { direction, after: position, ...upper };
  return direction === 'backward' ? bounds : { ...bounds, progress: progressOf(position, watermarks) };
}

/** Returns the cursors of a page from a node that has the messages up to `held`. */
export function cursorsOf(
  { items, stop }: Page,
  { direction, progress = ReadProgress.none, after }: PageBounds,
  held: Clocks,
): Pick<MessagesResponse, 'watermarks' | 'lateCursors' | 'end'> {
  const positions = items.map(({ entry }): OrderPosition => entry);
  const end = (direction === 'forward' && stop !== undefined ? toOrderPosition(stop) : undefined) ?? positions.at(-1);
  const last = end ?? (direction === 'forward' && after !== undefined ? progress.position : undefined);
  if (last === undefined) return {};
  const late = positions.filter((position) => progress.isBeyond(position));
  const common = encodeWatermarks(progress.upTo(last, held));
  return {
    ...(late.length === positions.length ? {} : { watermarks: common }),
    ...(late.length === 0
      ? {}
      : { lateCursors: late.map((position) => cursorAt(position, encodeWatermarks(progress.upTo(position, held)))) }),
    end: cursorAt(last, common),
  };
}

/** Returns what the reader with this cursor has read. Throws `INVALID_CURSOR`. */
export function progressAt(cursor: string): ReadProgress {
  const { position, watermarks } = splitCursor(cursor);
  return progressOf(decodeCursor(position), watermarks);
}

function progressOf(position: TopicPosition, text: string): ReadProgress {
  if (text === '') return new ReadProgress(toOrderPosition(position));
  const watermarks = decodeWatermarks(text);
  if (watermarks === undefined) throw notACursor();
  return new ReadProgress(toOrderPosition(position), watermarks);
}

function cursorAt(position: OrderPosition, watermarks: string): string {
  return encodeCursor(positionOf(position)) + watermarks;
}
