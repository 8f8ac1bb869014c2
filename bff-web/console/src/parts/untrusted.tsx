import { printable } from '../format.ts';

/** Shows a short text that a client has written, so that it cannot hide or move the text around it. */
export function Untrusted({ text }: { readonly text: string }) {
  return <span class="stranger">{printable(text)}</span>;
}
