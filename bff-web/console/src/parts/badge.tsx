/** A state in the colour of its `tone`, which the style sheet defines. */
export function Badge({ tone, words }: { readonly tone: string; readonly words: string }) {
  return (
    <span class="badge" data-tone={tone}>
      {words}
    </span>
  );
}
