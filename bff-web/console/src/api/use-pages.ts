import { useState } from 'preact/hooks';

/** The position in a list whose cursors lead in one direction. */
export interface Pages {
  /** Cursor of the current page; undefined for the first one. */
  readonly cursor: string | undefined;
  readonly forward: (cursor: string) => void;
  readonly back: () => void;
}

export function usePages(): Pages {
  const [cursors, setCursors] = useState<readonly string[]>([]);
  return {
    cursor: cursors.at(-1),
    forward: (cursor) => setCursors([...cursors, cursor]),
    back: () => setCursors(cursors.slice(0, -1)),
  };
}
