import { everyPath, fold, overlaps, type PathPattern } from '../config/gateway/reach/path-pattern.ts';
import { ambiguousPath, pathSegments, rawSegments } from './request-target.ts';

type Segments = readonly string[];

/** A path that a server may find in a request target. */
export interface Reading {
  readonly path: PathPattern;
  /** Whether a `..` was resolved to get this path. */
  readonly hasClimbed: boolean;
}

/**
 * How an upstream reads paths. `exact`: as the gateway does. `unknown`: in any way. `raw`: in any way, and the upstream
 * also gets the paths that are otherwise refused.
 */
export type PathReader = 'exact' | 'unknown' | 'raw';

/** What servers do with a path before they look it up. Each server may take or skip any step. */
const steps = [splitAtSlashes, trimPath, trimDotSegments, resolveDots, dropHost, mergeSlashes, resolveDots];

/**
 * The characters that are known not to end a path, as in `/café [1].pdf`: the ASCII that keeps its meaning if a path is
 * decoded and parsed again, and what the rest of Unicode has for writing text. The line separator U+2028 is not among
 * them.
 */
const harmlessAscii = /[\w !"$%&'()*+,\-./:<=>@[\]^`{|}~]/;
const textBeyondAscii = /(?!\p{ASCII})[\p{L}\p{M}\p{N}\p{P}\p{S}\p{Zs}\p{Cf}]/u;

/**
 * Where a second server may end a path that a first server has decoded and forwarded. nginx can forward `/export%3Fa`
 * as `/export?a`, which is `/export` with a query. Any character that is not listed above is treated as an end too.
 * Each kind of end is tried separately, because some servers read `/a#/b?c` as `/a#/b`.
 */
const pathEnds = [/\?/, /#/, new RegExp(`(?!${harmlessAscii.source}|${textBeyondAscii.source})[^?#]`, 'u')];

/**
 * A path with more readings is refused. Each of the `steps` can double the number of readings, and the work precedes
 * authentication and all rate limits. An encoded URL with a query and a fragment has up to about 25 readings.
 */
const maxReadings = 64;
/** The most segments of a path that has several readings, which limits the work for each reading. */
const maxSegments = 128;

/** A dot segment with spaces at its end, which Windows ignores. */
const paddedDots = /^\.\.? +$/;

/** Lenient decoders find ASCII, and so dots and slashes, in `%u002e` and in overlong UTF-8 such as `%c0%ae`. */
const disguisedAscii = /%(25)*(u00[0-7]|c[01]%(25)*[89ab]|(e0|f[08c])%(25)*8[01])/i;

/**
 * Parameters at the very end of a path, such as Java's `;jsessionid=0A1B.node1`. Only the characters of session ids are
 * allowed, in which no server finds another segment.
 */
const finalParameters = /^;[\w;=.:!*+-]*$/;

/**
 * Returns all paths that a server may read in `target`. Case and a final slash are left to the comparison. Throws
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
  const isPlain = reader === 'exact' || !target.includes('%') || !hasOtherReadings(sent);
  return isPlain ? [{ path: { segments: sent, isPrefix: false }, hasClimbed: false }] : allReadings(sent);
}

/**
 * Like `readingsOf`, for the path of a request, which may end in parameters. Tomcat reads `/login;jsessionid=1` as
 * `/login`, and other servers read it as a name with a semicolon. Neither reading leads below that name.
 */
export function targetReadingsOf(target: string, reader: PathReader): readonly Reading[] {
  const start = reader === 'raw' ? target.indexOf(';') : -1;
  if (start === -1 || !finalParameters.test(target.slice(start))) return readingsOf(target, reader);
  const withoutParameters = readingsOf(target.slice(0, start), reader);
  const withParameters = withoutParameters.map(({ path, hasClimbed }) => {
    const segments = [...path.segments.slice(0, -1), (path.segments.at(-1) ?? '') + target.slice(start)];
    return { path: path.isPrefix ? path : { ...path, segments }, hasClimbed };
  });
  return [...withParameters, ...withoutParameters];
}

/**
 * Returns the paths that the `Destination` of WebDAV may name, beginning with the path as it was sent: `/a%3Fb` names
 * `/a?b` and `/a`. If servers may also split a segment, as in `/a%2Fb`, or climb out of a directory, the destination is
 * treated as naming every path.
 */
export function destinationReadingsOf(target: string, reader: PathReader): readonly PathPattern[] {
  const readings = readingsOf(target, reader);
  const isUnclear = ({ path, hasClimbed }: Reading): boolean =>
    hasClimbed || path.segments.some((segment) => segment !== undefined && isUncertain(segment));
  return readings.length > 1 && readings.some(isUnclear) ? [everyPath] : readings.map(({ path }) => path);
}

/**
 * Returns what is left of a path without each of the folded `prefixes` with which it may begin. A server that knows its
 * public prefix, as FastAPI does by `root_path`, removes the prefix if it is still there.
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

/**
 * Servers differ too much in how they read a raw path. But a raw path has no dot segment, so it stays below the
 * segments before its first unusual segment: `/a/b%2Fc` is read as `/a/**`.
 */
function rawReading(target: string): Reading {
  const segments = rawSegments(target);
  const firstUnusual = segments.findIndex((segment) => segment === '' || /[%;]/.test(segment));
  return { path: { segments: segments.slice(0, firstUnusual), isPrefix: true }, hasClimbed: false };
}

/** Whether a server may change or shorten a path that `pathSegments` has accepted. */
function hasOtherReadings(segments: Segments): boolean {
  return /\s$/.test(segments.at(-1) ?? '') || segments.some((segment) => isUncertain(segment) || mayEnd(segment));
}

/** Whether a server may split a segment, or read it as a dot segment. */
function isUncertain(segment: string): boolean {
  return segment.includes('/') || paddedDots.test(segment);
}

function mayEnd(segment: string): boolean {
  return pathEnds.some((end) => end.test(segment));
}

/**
 * If one server forwards to another, both servers can apply the `steps`: the first leaves `/a/b/..?` alone, and the
 * second reads it as `/a/`.
 */
function allReadings(sent: Segments): readonly Reading[] {
  if (splitAtSlashes(sent).length > maxSegments) {
    throw ambiguousPath(`encoded delimiters, and more than ${maxSegments} segments`);
  }
  const whole = afterSteps([sent]);
  const shortened = whole.flatMap((segments) => pathEnds.map((end) => cutAt(end, segments)));
  const found = distinct([...whole, ...afterSteps(shortened.filter((segments) => segments !== undefined))]);
  const climbs = found.some((segments) => segments.includes('..'));
  return found.map((segments) => ({
    path: { segments, isPrefix: false },
    hasClimbed: climbs && !trimDotSegments(segments).includes('..'),
  }));
}

function afterSteps(paths: readonly Segments[]): readonly Segments[] {
  let found = paths;
  for (const step of steps) found = distinct([...found, ...found.map(step)]);
  return found;
}

/** Throws `BAD_REQUEST` above `maxReadings`. */
function distinct(paths: readonly Segments[]): readonly Segments[] {
  // No segment has a line break, because `pathSegments` refuses control characters.
  const found = new Map(paths.map((segments) => [segments.join('\n'), segments]));
  if (found.size > maxReadings) throw ambiguousPath(`encoded delimiters, and more than ${maxReadings} readings`);
  return [...found.values()];
}

/** Returns what precedes the first `end`, such as `/a/b` for `/a/b?c/d`; undefined if the path has no such end. */
function cutAt(end: RegExp, segments: Segments): Segments | undefined {
  for (const [position, segment] of segments.entries()) {
    const length = segment.search(end);
    if (length !== -1) return [...segments.slice(0, position), segment.slice(0, length)];
  }
  return undefined;
}

/** nginx and WSGI decode `%2F` first. */
function splitAtSlashes(segments: Segments): Segments {
  return segments.join('/').split('/');
}

/**
 * nginx can forward `/export/%20` with a plain space, which the next server takes for the space before `HTTP/1.1`. The
 * URL parser of Express also trims other white space, such as U+00A0 and U+FEFF.
 */
function trimPath(segments: Segments): Segments {
  return segments.map((segment, position) => (position === segments.length - 1 ? segment.trimEnd() : segment));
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

/** A URL parser reads `//a/b`, which a server may have decoded from `/%2Fa/b`, as the path `/b` of the host `a`. */
function dropHost(segments: Segments): Segments {
  const hostPosition = segments.findIndex((segment) => segment !== '');
  if (hostPosition < 1) return segments;
  return hostPosition === segments.length - 1 ? [''] : segments.slice(hostPosition + 1);
}

function mergeSlashes(segments: Segments): Segments {
  return segments.filter((segment, position) => segment !== '' || position === segments.length - 1);
}
