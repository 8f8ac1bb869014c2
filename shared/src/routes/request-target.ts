import { GrapevineError } from '../errors/grapevine-error.ts';
import { pathOf } from '../http/target-path.ts';

/**
 * Characters outside printable ASCII, and characters that URL parsers treat differently: fragments, and backslashes
 * before the query.
 */
const forbiddenInTarget = /[^\x21-\x7e]|#|^[^?\\]*\\/;
/** Starts a path parameter, which some servers remove before matching and others do not. */
const forbiddenInPath = ';';
/**
 * Must not appear after decoding either: a later server might split or cut the path there, or decode it a second time.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what this looks for.
const forbiddenDecoded = /[\x00-\x1f\x7f\\;]|%[0-9a-fA-F]{2}/;
/**
 * What a raw path must not contain after decoding: a dot segment, a control character or another escape. An escape
 * remains only if its digits were encoded too, as in `%%32%65`, which serves only to hide something.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what this looks for.
const forbiddenInRaw = /[/\\]\.\.?[. ]*([/\\;?#]|$)|[\x00-\x1f\x7f]|%[0-9a-fA-F]{2}/;

/**
 * Returns the decoded path segments of a request target (RFC 9112 section 3.2.1). Routes and scopes are found only by
 * these segments, but the target is forwarded unchanged. Throws `BAD_REQUEST` for everything that the gateway and a
 * service behind it could interpret differently: absolute forms, dot segments, empty segments, path parameters, encoded
 * backslashes and control characters, double encoding, invalid percent-encoding. A segment may contain an encoded
 * slash; the route decides whether that slash is allowed.
 */
export function pathSegments(target: string): readonly string[] {
  checkTarget(target);
  const path = pathOf(target);
  if (path.includes(forbiddenInPath)) throw ambiguousPath('a path parameter');
  const segments = path.slice(1).split('/');
  for (let position = 0; position < segments.length; position++) {
    segments[position] = decodeSegment(segments[position] ?? '', position === segments.length - 1);
  }
  return segments;
}

/**
 * Returns the segments of a path as they were sent, for routes with `rawPaths`. Throws `BAD_REQUEST` if some server
 * could find a dot segment or a control character in the path, however often that server decodes it.
 */
export function rawSegments(target: string): readonly string[] {
  checkTarget(target);
  const path = pathOf(target);
  const decoded = path.replace(/%(?:25)*([\da-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
  if (forbiddenInRaw.test(decoded)) throw ambiguousPath('a dot segment, a control character or an encoded escape');
  return path.slice(1).split('/');
}

/** Throws `BAD_REQUEST` for a target that cannot be split unambiguously into path and query. */
export function checkTarget(target: string): void {
  if (!target.startsWith('/')) throw new GrapevineError('BAD_REQUEST', 'The request target must start with a slash.');
  if (forbiddenInTarget.test(target)) throw notEncoded();
}

/** The error for a target with characters such as spaces or `é`. */
export function notEncoded(): GrapevineError {
  return new GrapevineError(
    'BAD_REQUEST',
    'The URL contains a character that is not allowed, such as a space or é: percent-encode it.',
  );
}

export function ambiguousPath(found: string): GrapevineError {
  return new GrapevineError('BAD_REQUEST', `The path contains ${found}.`);
}

function decodeSegment(segment: string, isLast: boolean): string {
  if (segment === '' && !isLast) throw ambiguousPath('an empty segment');
  const decoded = segment.includes('%') ? decode(segment) : segment;
  if (decoded === '.' || decoded === '..') throw ambiguousPath('a dot segment');
  return decoded;
}

function decode(segment: string): string {
  let decoded: string;
  try {
    decoded = decodeURIComponent(segment);
  } catch {
    throw ambiguousPath('percent-encoding that is not valid UTF-8');
  }
  if (forbiddenDecoded.test(decoded)) {
    throw ambiguousPath('an encoded control character, backslash or semicolon, or something encoded twice');
  }
  return decoded;
}
