import { milliseconds } from '../../format.ts';

interface ArrivalsProps {
  readonly nodes: readonly string[];
  /** Time at which each node first returned the message, in milliseconds of one clock. */
  readonly seen: ReadonlyMap<string, number>;
}

/** Shows the delay of each node after the first node. */
export function Arrivals({ nodes, seen }: ArrivalsProps) {
  const first = Math.min(...seen.values());
  return (
    <ul class="arrivals">
      {nodes.map((node) => {
        const at = seen.get(node);
        return (
          <li key={node} data-tone={at === undefined ? 'waiting' : 'equal'}>
            <b>{node}</b>
            <span>{at === undefined ? 'not yet' : at === first ? 'first' : `+ ${milliseconds(at - first)}`}</span>
          </li>
        );
      })}
    </ul>
  );
}
