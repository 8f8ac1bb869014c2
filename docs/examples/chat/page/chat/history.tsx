import type { Messages } from 'grapevine/react';
import { type ReactNode, type Ref, useEffect, useRef } from 'react';

interface Props {
  chat: Pick<Messages, 'isLoading' | 'hasOlder' | 'loadOlder' | 'error'>;
  /** The element that scrolls. Its bottom is at `scrollTop` 0. */
  ref: Ref<HTMLDivElement>;
  children: ReactNode;
}

/** A list that loads older messages when its top comes into view. Its style keeps it scrolled to the bottom. */
export function History({ chat: { isLoading, hasOlder, loadOlder, error }, ref, children }: Props) {
  const top = useRef<HTMLParagraphElement>(null);
  // After every render, because the top can still be in view when a page has been added.
  useEffect(() => {
    if (!hasOlder || top.current === null) return;
    const observer = new IntersectionObserver(([entry]) => entry?.isIntersecting && loadOlder());
    observer.observe(top.current);
    return () => observer.disconnect();
  });
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboards can scroll only what has the focus.
    <div className="history" role="log" aria-label="Messages" tabIndex={0} ref={ref}>
      <ol>{children}</ol>
      {!error && <p ref={top}>{isLoading || hasOlder ? 'Loading…' : 'This is the beginning of the room.'}</p>}
    </div>
  );
}
