import type { ComponentChildren } from 'preact';
import { useId } from 'preact/hooks';

/** Whether the screen is as narrow as a phone's. The style sheet uses the same breakpoint. */
const isPhone = matchMedia('(max-width: 700px)').matches;

/** A section with a title. Phones show only the title until it is opened. */
export function Card({ title, children }: { readonly title: string; readonly children: ComponentChildren }) {
  const id = useId();
  return (
    <section class="card" aria-labelledby={id}>
      <details open={!isPhone}>
        <summary>
          <h2 id={id}>{title}</h2>
        </summary>
        {children}
      </details>
    </section>
  );
}
