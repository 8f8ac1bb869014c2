import { useEffect, useRef } from 'preact/hooks';

/**
 * Says what an action has done, and takes the focus, because the action's button may be gone. Shows nothing without a
 * text.
 */
export function ActionOutcome({ text }: { readonly text: string }) {
  const status = useRef<HTMLParagraphElement>(null);
  useEffect(() => status.current?.focus(), [text]);
  if (text === '') return null;
  return (
    <p class="outcome" data-tone="equal" role="status" ref={status} tabIndex={-1}>
      {text}
    </p>
  );
}
