import { type Cluster, type Pair, pairOf } from '../../api/cluster.ts';
import { count } from '../../format.ts';
import { links } from '../../route.ts';

interface MatrixProps {
  readonly cluster: Cluster;
  /** Whether the nodes are missing only the newest messages, as they always do while messages arrive. */
  readonly isInStep: boolean;
}

/** Shows the state of every node compared with every other node. */
export function Matrix({ cluster, isInStep }: MatrixProps) {
  const names = cluster.nodes.map(({ name }) => name);
  return (
    <div class="scroll">
      <table class="matrix">
        <caption class="hidden">State of the row’s node compared with the column’s node</caption>
        <thead>
          <tr>
            <td />
            {names.map((name) => (
              <th key={name} scope="col">
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {names.map((a) => (
            <tr key={a}>
              <th scope="row">{a}</th>
              {names.map((b) => (
                <Cell key={b} a={a} b={b} pair={pairOf(cluster, a, b)} isInStep={isInStep} />
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

interface CellProps {
  readonly a: string;
  readonly b: string;
  readonly pair: Pair | undefined;
  readonly isInStep: boolean;
}

function Cell({ a, b, pair, isInStep }: CellProps) {
  if (pair === undefined) return <td class="same" aria-label="itself" />;
  const { state, by } = pair;
  const isNormal = isInStep && by > 0;
  const words = isNormal ? 'in step' : by > 0 ? `${state} by ${count(by)}` : state;
  return (
    <td>
      <a class="state" data-tone={isNormal ? 'equal' : state} href={links.pair(a, b)} title={`Compare ${a} with ${b}`}>
        {state === 'unreachable' ? 'no reply' : words}
      </a>
    </td>
  );
}
