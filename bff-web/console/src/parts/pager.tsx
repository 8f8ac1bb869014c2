import type { Pages } from '../api/use-pages.ts';

interface PagerProps {
  readonly pages: Pages;
  /** Cursor of the next page; undefined at the end. */
  readonly next: string | undefined;
  /** Texts of the two buttons. */
  readonly back: string;
  readonly forward: string;
}

/** Buttons for the adjacent pages of a list; nothing if the list has only one page. */
export function Pager({ pages, next, back, forward }: PagerProps) {
  if (next === undefined && pages.cursor === undefined) return null;
  const turn = (button: HTMLElement, cursor?: string): void => {
    if (cursor === undefined) pages.back();
    else pages.forward(cursor);
    // The reader continues at the top of the list. The button is disabled while the page loads, and would lose the
    // focus.
    const list = button.closest('section');
    list?.setAttribute('tabindex', '-1');
    list?.focus({ preventScroll: true });
    list?.scrollIntoView();
  };
  return (
    <div class="actions">
      <button type="button" disabled={pages.cursor === undefined} onClick={({ currentTarget }) => turn(currentTarget)}>
        {back}
      </button>
      <button type="button" disabled={next === undefined} onClick={({ currentTarget }) => turn(currentTarget, next)}>
        {forward}
      </button>
    </div>
  );
}
