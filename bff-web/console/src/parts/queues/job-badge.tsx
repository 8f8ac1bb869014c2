import { Badge } from '../badge.tsx';

/** Other states are grey. */
const tones: Readonly<Record<string, string>> = { running: 'behind', done: 'equal', dead: 'forked' };

export function JobBadge({ state }: { readonly state: string }) {
  return <Badge tone={tones[state] ?? 'waiting'} words={state} />;
}
