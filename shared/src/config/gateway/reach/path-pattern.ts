/** A set of paths, such as `/users/{id}/**`. The path of one request is a pattern without parameters. */
export interface PathPattern {
  /**
   * The decoded segments. `undefined` is a parameter, which stands for any one segment. A final slash leaves an empty
   * segment.
   */
  readonly segments: readonly (string | undefined)[];
  /** Whether the pattern ends in `/**`. `/a/**` has `/a` and everything below it. */
  readonly isPrefix: boolean;
}

export const everyPath: PathPattern = { segments: [], isPrefix: true };

/** Reads a pattern as routes have it, such as `/users/{id}/**`. */
export function parsePattern(text: string): PathPattern {
  const written = text.split('/').slice(1);
  const isPrefix = written.at(-1) === '**';
  const segments = isPrefix ? written.slice(0, -1) : written;
  return { segments: segments.map((segment) => (segment.startsWith('{') ? undefined : segment)), isPrefix };
}

export function formatPattern({ segments, isPrefix }: PathPattern): string {
  const written = segments.map((segment) => segment ?? '{name}');
  return `/${(isPrefix ? [...written, '**'] : written).join('/')}`;
}

export function hasParameterAt({ segments }: PathPattern, position: number): boolean {
  return position < segments.length && segments[position] === undefined;
}

/** Whether `outer` has every path of `inner`: `/users/**` covers `/users/{id}`, which covers `/users/me`. */
export function covers(outer: PathPattern, inner: PathPattern): boolean {
  const { length } = outer.segments;
  const hasDepth = outer.isPrefix
    ? inner.segments.length >= length
    : !inner.isPrefix && inner.segments.length === length;
  if (!hasDepth) return false;
  for (let position = 0; position < length; position++) {
    const expected = outer.segments[position];
    const found = inner.segments[position];
    // A parameter does not stand for the empty segment after a final slash.
    if (expected === undefined ? found === '' : expected !== found) return false;
  }
  return true;
}

/** Whether some path belongs to both patterns, as `/users/me` does to `/users/{id}` and `/users/me/**`. */
export function overlaps(first: PathPattern, second: PathPattern): boolean {
  const shorter = first.segments.length <= second.segments.length ? first : second;
  if (!shorter.isPrefix && first.segments.length !== second.segments.length) return false;
  for (let position = 0; position < shorter.segments.length; position++) {
    const one = first.segments[position];
    const other = second.segments[position];
    if (one !== other && one !== undefined && other !== undefined) return false;
  }
  return true;
}

/** Returns the paths that belong to both patterns, which must overlap: `/a/b/**` for `/a/**` and `/{name}/b/**`. */
export function commonPart(first: PathPattern, second: PathPattern): PathPattern {
  const length = Math.max(first.segments.length, second.segments.length);
  return {
    segments: Array.from({ length }, (_, position) => first.segments[position] ?? second.segments[position]),
    isPrefix: first.isPrefix && second.isPrefix,
  };
}

/** Returns `/users/**` for `/users/{id}/avatar`. The pattern must have a parameter. */
export function belowFixedBeginning({ segments }: PathPattern): PathPattern {
  return { segments: segments.slice(0, segments.indexOf(undefined)), isPrefix: true };
}

/** Returns `/a/**` for `/a` and for `/a/`. */
export function withAllBelow(pattern: PathPattern): PathPattern {
  return { segments: withoutFinalSlash(pattern), isPrefix: true };
}

/**
 * Returns one form for all spellings: `/admin` for `/Admin`, `/admin/` and `/admin.`. Express, ASP.NET and file systems
 * ignore case, most routers a final slash, and Windows the dots and spaces at the end of a name.
 */
export function fold(pattern: PathPattern): PathPattern {
  const segments = withoutFinalSlash(pattern).map((segment) => segment && foldSegment(segment));
  return { segments, isPrefix: pattern.isPrefix };
}

function withoutFinalSlash({ segments }: PathPattern): PathPattern['segments'] {
  return segments.at(-1) === '' ? segments.slice(0, -1) : segments;
}

/**
 * Servers compare in lower or in upper case, and some letters meet in only one of the two, such as `ſ` and `s`. Go and
 * Java convert `İ` to `i`, whereas JavaScript keeps its dot as a combining mark.
 */
function foldSegment(segment: string): string {
  let end = segment.length;
  while (end > 1 && (segment[end - 1] === '.' || segment[end - 1] === ' ')) end--;
  return segment
    .slice(0, end)
    .toLowerCase()
    .toUpperCase()
    .toLowerCase()
    .replace(/i\u0307+/g, 'i');
}
