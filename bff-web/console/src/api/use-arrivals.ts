import { useRef, useState } from 'preact/hooks';
import { useSubscription } from './use-subscription.ts';

/** When a message arrived at each node, in milliseconds of the server's clock. */
type Arrivals = ReadonlyMap<string, number>;

interface Watch {
  /** The nodes that report new messages. */
  readonly watched: ReadonlySet<string>;
  /** When the message that was last passed to `follow` arrived. */
  readonly arrivals: Arrivals;
  readonly follow: (id: string) => void;
}

/**
 * Maximum number of messages whose arrivals are remembered, because a message can arrive before its publisher knows its
 * id. This number covers a second of a busy topic.
 */
const maxRecent = 10_000;

/** Watches a topic at every node, to show when one of its messages arrives. */
export function useArrivals(topic: string): Watch {
  const [watched, setWatched] = useState<ReadonlySet<string>>(new Set());
  const [arrivals, setArrivals] = useState<Arrivals>(new Map());
  const followed = useRef('');
  const recent = useRef(new Map<string, Arrivals>()).current;
  useSubscription('messageSeen', { topic }, ({ messageSeen: { node, id, atMs } }) => {
    if (id === null) return setWatched((before) => new Set(before).add(node));
    if (id === followed.current) return setArrivals((before) => new Map(before).set(node, atMs));
    recent.set(id, new Map(recent.get(id)).set(node, atMs));
    const [oldest = ''] = recent.keys();
    if (recent.size > maxRecent) recent.delete(oldest);
  });
  const follow = (id: string): void => {
    followed.current = id;
    setArrivals(recent.get(id) ?? new Map());
  };
  return { watched, arrivals, follow };
}
