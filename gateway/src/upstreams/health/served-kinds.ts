/**
 * The most kinds of requests in memory. Callers can invent paths without end, and the usual kinds are soon learned
 * again.
 */
const maxKinds = 1_024;
const maxPathLength = 128;

type Request = Readonly<Record<'route' | 'method' | 'path', string>>;

/**
 * The kinds of requests that an upstream has served in time. Sticky instances have different users with different
 * requests, so a failure only shows that an instance is worse if another instance serves a similar request.
 */
export class ServedKinds {
  /**
   * Per kind, the number of successes at all instances. `seen` is how many of these successes do not count against an
   * instance: its own successes, and all successes before its last failure.
   */
  readonly #kinds = new Map<string, { served: number; readonly seen: WeakMap<object, number> }>();

  served(request: Request, instance: object): void {
    if (this.#kinds.size >= maxKinds) this.#kinds.clear();
    const kind = this.#kinds.getOrInsertComputed(kindOf(request), () => ({ served: 0, seen: new WeakMap() }));
    kind.served++;
    kind.seen.set(instance, (kind.seen.get(instance) ?? 0) + 1);
  }

  /**
   * Records a failure. Returns `elsewhere` if another instance has served a similar request since this instance last
   * failed such a request. Otherwise returns `earlier` if a similar request was ever served, or `never`.
   */
  failed(request: Request, instance: object): 'elsewhere' | 'earlier' | 'never' {
    const kind = this.#kinds.get(kindOf(request));
    if (kind === undefined) return 'never';
    const seen = kind.seen.get(instance) ?? 0;
    kind.seen.set(instance, kind.served);
    return kind.served > seen ? 'elsewhere' : 'earlier';
  }
}

/** Requests are alike if they differ only in their query, and in segments with digits, which are usually ids. */
function kindOf({ route, method, path }: Request): string {
  const [start = ''] = path.slice(0, maxPathLength).split('?', 1);
  return [route, method, ...start.split('/').map((segment) => (/\d/.test(segment) ? '' : segment))].join('/');
}
