import { shortId } from '../../format.ts';
import { links } from '../../route.ts';

export function JobLink({ group, id }: { readonly group: string; readonly id: string }) {
  return (
    <a href={links.job(group, id)}>
      <code>{shortId(id)}…</code>
    </a>
  );
}
