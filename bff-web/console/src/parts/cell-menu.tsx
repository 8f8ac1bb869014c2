import type { CellList } from '@grapevine/shared/contracts/edge/cells.ts';
import { useEffect, useState } from 'preact/hooks';
import { fetchCells } from '../api/cells.ts';
import { signOut } from '../api/session.ts';

/** Names the cell that the console shows, and links to the other cells. Shows nothing without cells. */
export function CellMenu() {
  const [list, setList] = useState<CellList>();
  // The pages report why the gateway does not respond.
  const refresh = (): void => void fetchCells().then(setList, () => {});
  useEffect(refresh, []);
  if (list === undefined) return null;
  return (
    <details class="cells" onToggle={(event) => event.currentTarget.open && refresh()}>
      <summary>
        Cell <strong>{list.cell}</strong>
      </summary>
      <ul class="card">
        {list.cells.map((cell) => (
          <li key={cell.name}>
            {cell.name === list.cell ? <strong>{cell.name}</strong> : <OtherCell {...cell} />}
            <span class="note">{cell.status}</span>
          </li>
        ))}
      </ul>
    </details>
  );
}

/** Each cell needs a separate token. If the other cell has another host name, the tab keeps both tokens. */
function OtherCell({ name, hosts }: CellList['cells'][number]) {
  const host = hosts.find((one) => !one.startsWith('*'));
  if (host === undefined) {
    return (
      <button type="button" class="quiet" onClick={() => signOut(`Sign in with a token of the cell ${name}.`)}>
        {name}
      </button>
    );
  }
  const url = new URL(location.pathname, location.origin);
  url.hostname = host;
  return <a href={url.href}>{name}</a>;
}
