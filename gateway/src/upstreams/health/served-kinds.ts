/** Kinds in memory. Callers can invent paths without end, and the usual ones are soon learned again. */
const maxKinds = 1_024;
const maxPathLength = 128;

type Request = Readonly<Record<'route' | 'method' | 'path', string>>;

/**
 * The kinds of requests that an upstream has served in time. Sticky instances have different users with different
 * requests, so only the failure of such a request says anything about an instance.
 */
export class ServedKinds {
  readonly #kinds = new Set<string>();

  add(request: Request): void {
    if (this.#kinds.size >= maxKinds) this.#kinds.clear();
    this.#kinds.add(kindOf(request));
  }

  has(request: Request): boolean {
    return this.#kinds.has(kindOf(request));
  }
}

/** Requests are alike if they differ only in their query, and in segments with digits, which are usually ids. */
function kindOf({ route, method, path }: Request): string {
  const [start = ''] = path.slice(0, maxPathLength).split('?', 1);
  return [route, method, ...start.split('/').map((segment) => (/\d/.test(segment) ? '' : segment))].join('/');
}
