import { useContext } from 'preact/hooks';
import { Stale } from '../api/stale.ts';

/**
 * A state in the colour of its `tone`, which the style sheet defines. While the page's data is stale, a good state is
 * shown as a past state.
 */
export function Badge({ tone, words }: { readonly tone: string; readonly words: string }) {
  const isPast = useContext(Stale) && tone === 'equal';
  return (
    <span class="badge" data-tone={tone}>
      {isPast ? `was ${words}` : words}
    </span>
  );
}
