import type { MessagesResponse } from '../node-api.ts';
import { messageCursor } from './cursor.ts';

export interface PageCursors {
  /** Pass this cursor as `before` to read what comes before the page. */
  readonly start: string | undefined;
  /**
   * Pass this cursor as `after` to read what follows. For an empty page at the end of a topic, the cursor of the
   * request stays valid.
   */
  readonly end: string | undefined;
}

/** Returns where a page starts and ends. Both are undefined for an empty topic. */
export function pageCursors(page: MessagesResponse, direction: 'forward' | 'backward'): PageCursors {
  const [first] = page.items;
  const stop = direction === 'backward' ? page.stop : undefined;
  return { start: stop ?? (first && messageCursor(page, first, 0)), end: page.end };
}
