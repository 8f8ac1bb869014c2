import { everyPath, fold, overlaps, type PathPattern } from '@grapevine/shared/config/gateway/reach/path-pattern.ts';
import { ambiguousPath, pathSegments, rawSegments } from './request-target.ts';

type Segments = readonly string[];

/** A path that a server may find in a request target. */
export interface Reading {
  readonly path: PathPattern;
  /** Whether `..` has led there. */
  readonly hasClimbed: boolean;
}

/**
 * How an upstream reads paths. `exact`: as the gateway does. `unknown`: in any way. `raw`: in any way, and it also gets
 * the paths that are otherwise refused.
 */
export type PathReader = 'exact' | 'unknown' | 'raw';

/** What servers do with a path before they look it up. Each may take or skip any step. */
const steps = [splitAtSlashes, trimDotSegments, resolveDots, mergeSlashes, resolveDots];

/** Each step can double the work. A longer path that needs them is refused. */
const maxSegments = 128;

/** Windows ignores the spaces. */
const paddedDots = /^\.\.? +$/;

/** Lenient decoders find ASCII, and so dots and slashes, in `%u002e` and in overlong UTF-8 such as `%c0%ae`. */
const disguisedAscii = /%(25)*(u00[0-7]|c[01]%(25)*[89ab]|(e0|f[08c])%(25)*8[01])/i;

/**
 * Returns all paths for which a server may take `target`. Case and a final slash are left to the comparison. Throws
 * `BAD_REQUEST` for an ambiguous target, unless the reader is `raw`.
 */
export function readingsOf(target: string, reader: PathReader): readonly Reading[] {
  if (reader === 'raw' && disguisedAscii.test(target)) return [{ ...rawReading(target), path: everyPath }];
  let sent: Segments;
  try {
    sent = pathSegments(target);
  } catch (refusal) {
    if (reader !== 'raw') throw refusal;
    return [rawReading(target)];
  }
  if (reader !== 'exact' && sent.some(isUncertain)) return allReadings(sent);
  return [{ path: { segments: sent, isPrefix: false }, hasClimbed: false }];
}

/**
 * Returns what is left of a path without each of the folded `prefixes` with which it may begin. A server that knows its
 * public prefix, as FastAPI does by `root_path`, removes that if it is still there.
 */
export function withoutPrefixes(path: PathPattern, prefixes: readonly PathPattern[]): readonly Reading[] {
  if (prefixes.length === 0) return [];
  const depth = prefixes.reduce((most, { segments }) => Math.max(most, segments.length), 0);
  const start = fold({ ...path, segments: path.segments.slice(0, depth) });
  const lengths = new Set(prefixes.filter((prefix) => overlaps(prefix, start)).map(({ segments }) => segments.length));
  return [...lengths].map((length) => ({
    path: { ...path, segments: path.segments.slice(length) },
    hasClimbed: false,
  }));
}

/** Servers differ too much here. But a raw path has no dot segment, so it stays below its plain beginning. */
function rawReading(target: string): Reading {
  const segments = rawSegments(target);
  const firstUnusual = segments.findIndex((segment) => segment === '' || /[%;]/.test(segment));
  return { path: { segments: segments.slice(0, firstUnusual), isPrefix: true }, hasClimbed: false };
}

/** Whether any of the steps would change a segment that `pathSegments` has accepted. */
function isUncertain(segment: string): boolean {
  return segment.includes('/') || paddedDots.test(segment);
}

function allReadings(sent: Segments): readonly Reading[] {
  const pieces = trimDotSegments(splitAtSlashes(sent));
  if (pieces.length > maxSegments) throw ambiguousPath(`encoded slashes, and more than ${maxSegments} segments`);
  const found = [sent];
  for (const step of steps) {
    for (const next of found.map(step)) if (!found.some((known) => isSamePath(known, next))) found.push(next);
  }
  const climbs = pieces.includes('..');
  return found.map((segments) => ({
    path: { segments, isPrefix: false },
    hasClimbed: climbs && !trimDotSegments(segments).includes('..'),
  }));
}

function isSamePath(first: Segments, second: Segments): boolean {
  return first.length === second.length && first.every((segment, position) => segment === second[position]);
}

/** nginx and WSGI decode `%2F` first. */
function splitAtSlashes(segments: Segments): Segments {
  return segments.join('/').split('/');
}

function trimDotSegments(segments: Segments): Segments {
  return segments.map((segment) => (paddedDots.test(segment) ? segment.trimEnd() : segment));
}

/** RFC 3986 section 5.2.4. */
function resolveDots(segments: Segments): Segments {
  const resolved: string[] = [];
  for (const segment of segments) {
    if (segment === '..') resolved.pop();
    else if (segment !== '.') resolved.push(segment);
  }
  const last = segments.at(-1);
  return last === '.' || last === '..' ? [...resolved, ''] : resolved;
}

function mergeSlashes(segments: Segments): Segments {
  return segments.filter((segment, position) => segment !== '' || position === segments.length - 1);
}
