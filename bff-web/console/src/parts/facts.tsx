import type { ComponentChildren } from 'preact';

export type Fact = readonly [term: string, value: ComponentChildren];

interface FactsProps {
  readonly facts: readonly Fact[];
  /** Whether the values are short, so that more fit side by side. */
  readonly isShort?: boolean;
}

/** A list of terms with their values. */
export function Facts({ facts, isShort = false }: FactsProps) {
  return (
    <dl class={isShort ? 'facts short' : 'facts'}>
      {facts.map(([term, value]) => (
        <div key={term}>
          <dt>{term}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
