import type { Cluster } from '../api/cluster.ts';
import { type OriginComparison, readComparison } from '../api/comparison.ts';
import { useRead } from '../api/use-query.ts';
import { count } from '../format.ts';
import { Badge } from '../parts/badge.tsx';
import { DataTable } from '../parts/data-table.tsx';
import { ErrorNotice } from '../parts/error-notice.tsx';
import { ShortHash } from '../parts/short-hash.tsx';
import { ForkView } from '../proof/fork-view.tsx';
import { links } from '../route.ts';

interface ComparePageProps {
  readonly a: string | undefined;
  readonly b: string | undefined;
  readonly cluster: Cluster | undefined;
}

/** Compares two nodes, with every origin. */
export function ComparePage({ a, b, cluster }: ComparePageProps) {
  const names = cluster?.nodes.map(({ name }) => name) ?? [];
  const first = a ?? names[0] ?? '';
  const second = b ?? names.find((name) => name !== first) ?? '';
  const choose = (nextA: string, nextB: string): void => {
    location.hash = links.pair(nextA, nextB);
  };
  return (
    <>
      <section class="card" aria-labelledby="compare-title">
        <h1 id="compare-title">Compare two nodes</h1>
        <div class="finders">
          <Chooser label="First" names={names} value={first} onChoose={(name) => choose(name, second)} />
          <Chooser label="Second" names={names} value={second} onChoose={(name) => choose(first, name)} />
        </div>
      </section>
      {first !== '' && second !== '' && first !== second && (
        <Result key={`${first} ${second}`} a={first} b={second} cluster={cluster} />
      )}
      {names.length === 1 && <p class="note">This cluster has only one node.</p>}
      {first === second && first !== '' && <p class="note">Choose two different nodes.</p>}
    </>
  );
}

interface ChooserProps {
  readonly label: string;
  readonly names: readonly string[];
  readonly value: string;
  readonly onChoose: (name: string) => void;
}

function Chooser({ label, names, value, onChoose }: ChooserProps) {
  return (
    <label>
      {label}
      <select value={value} onChange={(event) => onChoose(event.currentTarget.value)}>
        {names.map((name) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
}

interface ResultProps {
  readonly a: string;
  readonly b: string;
  readonly cluster: Cluster | undefined;
}

function Result({ a, b, cluster }: ResultProps) {
  const { data, problem, again } = useRead(() => readComparison(a, b), 'comparison', { a, b });
  const compare = data?.compare;
  const evidence = data?.nodes.flatMap(({ name, forkEvidence }) =>
    (forkEvidence ?? [])
      .filter(({ endedAt, peer }) => endedAt === null && isPair(name, peer, a, b))
      .map((fork) => ({ node: name, fork })),
  );
  const forked = compare?.origins.filter(({ state }) => state === 'forked') ?? [];
  const owners = new Map(cluster?.nodes.map(({ origin, name }) => [origin, name]));
  return (
    <>
      <section class="card" aria-labelledby="origins-title">
        <h2 id="origins-title">
          {a} and {b}{' '}
          {compare !== undefined && (
            <span class="badge" data-tone={compare.verdict}>
              {compare.verdict}
            </span>
          )}{' '}
          <button type="button" class="quiet" onClick={again}>
            Refresh
          </button>
        </h2>
        <ErrorNotice problem={problem} />
        {compare === undefined && problem === undefined && (
          <p class="note">
            Comparing {a} with {b}…
          </p>
        )}
        {compare !== undefined && <Origins origins={compare.origins} a={a} b={b} owners={owners} />}
      </section>
      {forked.map((origin) => (
        <ForkView
          key={origin.origin}
          a={a}
          b={b}
          comparison={origin}
          evidence={evidence?.find(({ fork }) => fork.origin === origin.origin)}
          onRepaired={again}
        />
      ))}
    </>
  );
}

interface OriginsProps {
  readonly origins: readonly OriginComparison[];
  readonly a: string;
  readonly b: string;
  readonly owners: ReadonlyMap<string, string>;
}

function Origins({ origins, a, b, owners }: OriginsProps) {
  if (origins.length === 0) return <p class="note">Neither node has data yet.</p>;
  return (
    <DataTable
      caption="Origins"
      columns={[
        { name: 'Origin', cell: ({ origin }) => <ShortHash hash={origin} what="origin" /> },
        { name: 'Written by', cell: ({ origin }) => owners.get(origin) ?? 'a previous origin' },
        { name: `At ${a}`, class: 'number', cell: ({ sizeA }) => count(sizeA) },
        { name: `At ${b}`, class: 'number', cell: ({ sizeB }) => count(sizeB) },
        {
          name: `${a} is`,
          cell: ({ state, by }) => <Badge tone={state} words={by > 0 ? `${state} by ${count(by)}` : state} />,
        },
      ]}
      rows={origins}
      keyOf={({ origin }) => origin}
    />
  );
}

function isPair(name: string, peer: string, a: string, b: string): boolean {
  return (name === a && peer === b) || (name === b && peer === a);
}
