import { posix } from 'node:path';
import { pathOf } from '../../../http/target-path.ts';
import type { GatewayRouteConfig } from '../route-schema.ts';
import { type PathPattern, parsePattern } from './path-pattern.ts';

export function rewriteOf({ path, rewrite }: GatewayRouteConfig): Rewrite | undefined {
  return rewrite === undefined ? undefined : new Rewrite(path, rewrite);
}

/**
 * Returns what the route's upstream gets for `pattern`, which the route must match: `/debug/**` for `/shop/debug/**` if
 * the route is `/shop/**` with `rewrite: /`.
 */
export function upstreamPattern(route: GatewayRouteConfig, pattern: string): PathPattern {
  return parsePattern(rewriteOf(route)?.apply(pattern) ?? pattern);
}

/** Turns the paths of a route into the paths of its upstream, and back. */
export class Rewrite {
  /**
   * `/api` if the rewrite turns `/api/v1/**` into `/v1/**`. Undefined if the rewrite does more than remove a prefix.
   */
  readonly prefix: string | undefined;
  readonly #from: readonly string[];
  readonly #to: readonly string[];
  /** With `rewrite: /app/`, the route `/shop/**` turns `/shop` into `/app/`, and `/shop/a` into `/app/a`. */
  readonly #hasFinalSlash: boolean;
  readonly #isPrefix: boolean;

  constructor(path: string, replacement: string) {
    this.#hasFinalSlash = replacement !== '/' && replacement.endsWith('/');
    this.#isPrefix = path.endsWith('/**');
    const pattern = this.#isPrefix ? segmentsOf(path).slice(0, -1) : segmentsOf(path);
    const firstParameter = pattern.findIndex((segment) => segment.startsWith('{'));
    const hasParameters = replacement.includes('{');
    this.#from = hasParameters || firstParameter === -1 ? pattern : pattern.slice(0, firstParameter);
    this.#to = posix
      .join('/', replacement)
      .split('/')
      .filter((segment) => segment !== '');
    const from = joined(this.#from);
    const to = joined(this.#to);
    const removed = from.slice(0, from.length - to.length);
    this.prefix = from.endsWith(to) && /^[^{]*[^{/]$/.test(removed) ? removed : undefined;
  }

  /** Turns `/carts/ada?a=1` into `/users/ada/cart?a=1`, for example. `target` must match the route. */
  apply(target: string): string {
    const addsSlash = this.#hasFinalSlash && segmentsOf(target).length === this.#from.length;
    return replaceStart(target, this.#from, addsSlash ? [...this.#to, ''] : this.#to);
  }

  /** Whether a target already begins like the route, as `/shop/a` does if a service has added `X-Forwarded-Prefix`. */
  hasPrefix(target: string): boolean {
    return this.prefix !== undefined && startsWith(target, this.#from);
  }

  /**
   * Undoes `apply`: `/carts/ada` for `/users/ada/cart`. Returns undefined if no target leads there, or if several
   * targets do, because the rewrite drops a parameter.
   */
  sourceOf(target: string): string | undefined {
    if (!startsWith(target, this.#to)) return undefined;
    const isComplete = this.#from.every((segment) => !segment.startsWith('{') || this.#to.includes(segment));
    if (!isComplete) return undefined;
    const dropsSlash = this.#hasFinalSlash && !this.#isPrefix && segmentsOf(target)[this.#to.length] === '';
    return replaceStart(target, dropsSlash ? [...this.#to, ''] : this.#to, this.#from);
  }
}

const joined = (segments: readonly string[]): string => segments.map((segment) => `/${segment}`).join('');
const segmentsOf = (target: string): string[] => pathOf(target).split('/').slice(1);

function startsWith(target: string, pattern: readonly string[]): boolean {
  const segments = segmentsOf(target);
  return pattern.every((one, position) => (one.startsWith('{') ? segments[position] : one === segments[position]));
}

/** Replaces the segments `from` by `to`. A parameter such as `a%2Fb` stays encoded as it was sent. */
function replaceStart(target: string, from: readonly string[], to: readonly string[]): string {
  const segments = segmentsOf(target);
  const start = to.map((segment) => (segment.startsWith('{') ? (segments[from.indexOf(segment)] ?? '') : segment));
  return (joined([...start, ...segments.slice(from.length)]) || '/') + target.slice(pathOf(target).length);
}
