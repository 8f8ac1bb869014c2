/**
 * Path patterns and rewrites, as docs/gateway/routes.md describes them. These functions only ever get canonical paths:
 * what a spelling means is left to the servers.
 */
import { type Path, segmentsOf } from './site-map.ts';

export interface Pattern {
  /** Literal segments, and parameters such as `{id}`. */
  readonly segments: Path;
  /** Whether it ends in `/**`. */
  readonly isOpen: boolean;
}

interface Rewriting {
  readonly path: string;
  readonly rewrite?: string;
}

export function isParameter(segment: string): boolean {
  return segment.startsWith('{');
}

/** The paths by which clients reach the route. */
export function outerPattern({ path }: Rewriting): Pattern {
  const isOpen = path.endsWith('/**');
  return { segments: segmentsOf(isOpen ? path.slice(0, -'/**'.length) : path), isOpen };
}

/** The paths that the route's upstream gets. */
export function upstreamPattern(route: Rewriting): Pattern {
  const outer = outerPattern(route);
  if (route.rewrite === undefined) return outer;
  const replacement = segmentsOf(route.rewrite);
  const kept = replacement.some(isParameter) ? [] : outer.segments.slice(fixedBeginning(outer).length);
  return { segments: [...replacement, ...kept], isOpen: outer.isOpen };
}

/** Returns the literal segments before the first parameter. */
export function fixedBeginning({ segments }: Pattern): Path {
  const end = segments.findIndex(isParameter);
  return end === -1 ? segments : segments.slice(0, end);
}

export function matches(pattern: Pattern, path: Path): boolean {
  const fits = pattern.isOpen ? path.length >= pattern.segments.length : path.length === pattern.segments.length;
  return fits && pattern.segments.every((segment, index) => isParameter(segment) || segment === path[index]);
}

/** Whether `broad` matches every path that `narrow` matches. */
export function covers(broad: Pattern, narrow: Pattern): boolean {
  return (broad.isOpen || !narrow.isOpen) && matches(broad, narrow.segments);
}

/** Whether the pattern is for paths below `folder`, and not for the folder itself. */
export function beginsBelow({ segments }: Pattern, folder: Path): boolean {
  const beginning = { segments: segments.slice(0, folder.length), isOpen: false };
  return segments.length > folder.length && matches(beginning, folder);
}

/** Returns the path that the upstream gets for an outer path of the route. */
export function upstreamPath(route: Rewriting, path: Path): Path {
  return translate(path, outerPattern(route), upstreamPattern(route));
}

/** Returns the outer path that leads to a path of the route's upstream. */
export function outerPath(route: Rewriting, path: Path): Path {
  return translate(path, upstreamPattern(route), outerPattern(route));
}

/** Returns what is left of an upstream's path if the server also removes the prefix that the route removes. */
export function withoutPrefix(route: Rewriting, path: Path): Path {
  const [outer, inner] = [outerPattern(route).segments, upstreamPattern(route).segments];
  const prefix = outer.slice(0, outer.length - inner.length);
  const onlyRemoves = [...prefix, ...inner].join('/') === outer.join('/');
  return onlyRemoves && matches({ segments: prefix, isOpen: true }, path) ? path.slice(prefix.length) : path;
}

function translate(path: Path, from: Pattern, to: Pattern): Path {
  const fill = (segment: string): string =>
    isParameter(segment) ? (path[from.segments.indexOf(segment)] ?? segment) : segment;
  return [...to.segments.map(fill), ...path.slice(from.segments.length)];
}
