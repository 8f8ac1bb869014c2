import { posix } from 'node:path';
import { pathOf } from '../../../http/target-path.ts';
import type { GatewayRouteConfig } from '../route-schema.ts';
import { type PathPattern, parsePattern } from './path-pattern.ts';

export function rewriteOf({ path, rewrite }: GatewayRouteConfig): Rewrite | undefined {
  if (rewrite === undefined) return undefined;
  const segments = path.split('/').slice(1);
  return new Rewrite(segments.at(-1) === '**' ? segments.slice(0, -1) : segments, rewrite);
}

/** Returns what the route's upstream gets for the paths of `pattern`, which the route must match. */
export function upstreamPattern(route: GatewayRouteConfig, pattern: string): PathPattern {
  return parsePattern(rewriteOf(route)?.apply(pattern) ?? pattern);
}

/** Turns the paths of a route into those of its upstream, and back. */
export class Rewrite {
  /** What it removes from the start of the path; undefined if it adds or changes something. */
  readonly prefix: string | undefined;
  readonly #from: readonly string[];
  readonly #to: readonly string[];

  /** `pattern`: the segments of the route's path, without `**`. */
  constructor(pattern: readonly string[], replacement: string) {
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

  /** `target` must match the route. */
  apply(target: string): string {
    return replaceStart(target, this.#from, this.#to);
  }

  /** Returns the client's form of an upstream's target; undefined if the route does not lead there. */
  undo(target: string): string | undefined {
    // A service that follows `X-Forwarded-Prefix` has done that itself.
    if (this.prefix !== undefined && startsWith(target, this.#from)) return target;
    return this.sourceOf(target);
  }

  /** Returns the target that `apply` turns into this one; undefined if there is none, or several. */
  sourceOf(target: string): string | undefined {
    if (!startsWith(target, this.#to)) return undefined;
    const isComplete = this.#from.every((segment) => !segment.startsWith('{') || this.#to.includes(segment));
    return isComplete ? replaceStart(target, this.#to, this.#from) : undefined;
  }
}

const joined = (segments: readonly string[]): string => segments.map((segment) => `/${segment}`).join('');
const segmentsOf = (target: string): string[] => pathOf(target).split('/').slice(1);

function startsWith(target: string, pattern: readonly string[]): boolean {
  const segments = segmentsOf(target);
  return pattern.every((one, position) => (one.startsWith('{') ? segments[position] : one === segments[position]));
}

/** Parameters stay encoded as they were sent. */
function replaceStart(target: string, from: readonly string[], to: readonly string[]): string {
  const segments = segmentsOf(target);
  const start = to.map((segment) => (segment.startsWith('{') ? (segments[from.indexOf(segment)] ?? '') : segment));
  return (joined([...start, ...segments.slice(from.length)]) || '/') + target.slice(pathOf(target).length);
}
