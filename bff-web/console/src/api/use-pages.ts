import { useHistoryState } from './use-history-state.ts';

/** The position in a list whose cursors lead in one direction. */
export interface Pages {
  /** Cursor of the current page; undefined for the first page. */
  readonly cursor: string | undefined;
  readonly forward: (cursor: string) => void;
  readonly back: () => void;
  readonly first: () => void;
}

/** `list` tells the lists of one page apart. */
export function usePages(list: string): Pages {
  const [cursors, setCursors] = useHistoryState<readonly string[]>(`cursors of ${list}`, []);
  return {
    cursor: cursors.at(-1),
    forward: (cursor) => setCursors([...cursors, cursor]),
    back: () => setCursors(cursors.slice(0, -1)),
    first: () => {
      if (cursors.length > 0) setCursors([]);
    },
  };
}
