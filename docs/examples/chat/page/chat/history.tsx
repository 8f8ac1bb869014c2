import type { Messages } from 'grapevine/react';
import { type ReactNode, useEffect, useRef } from 'react';

type Props = Pick<Messages, 'isLoading' | 'hasOlder' | 'loadOlder'> & { children: ReactNode };

/** A list that loads older messages when its top comes into view. Its style keeps it scrolled to the bottom. */
export function History({ isLoading, hasOlder, loadOlder, children }: Props) {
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
    <div className="history" role="log" aria-label="Messages" tabIndex={0}>
      <ol>{children}</ol>
      <p ref={top}>{isLoading || hasOlder ? 'Loading…' : 'This is the beginning of the room.'}</p>
    </div>
  );
}
