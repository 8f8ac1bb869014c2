import { Badge } from '../badge.tsx';

/** The tone (colour) of the badge per job state. States that are not listed are grey. */
const tones: Readonly<Record<string, string>> = { running: 'behind', done: 'equal', dead: 'forked' };

export function JobBadge({ state }: { readonly state: string }) {
  return <Badge tone={tones[state] ?? 'waiting'} words={state} />;
}
