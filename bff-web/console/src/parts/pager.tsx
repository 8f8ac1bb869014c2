import type { Pages } from '../api/use-pages.ts';

interface PagerProps {
  readonly pages: Pages;
  /** Cursor of the next page; undefined at the end. */
  readonly next: string | undefined;
  /** Texts of the two buttons. */
  readonly back: string;
  readonly forward: string;
}

/** Buttons for the adjacent pages of a list; nothing if it has only one. */
export function Pager({ pages, next, back, forward }: PagerProps) {
  if (next === undefined && pages.cursor === undefined) return null;
  return (
    <div class="actions">
      <button type="button" disabled={pages.cursor === undefined} onClick={pages.back}>
        {back}
      </button>
      <button type="button" disabled={next === undefined} onClick={() => next !== undefined && pages.forward(next)}>
        {forward}
      </button>
    </div>
  );
}
