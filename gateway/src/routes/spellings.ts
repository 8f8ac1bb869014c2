/** How upstreams read paths. Express, ASP.NET and file systems ignore case, and most routers a final slash. */

/**
 * Windows ignores dots and spaces at the end of a name. Upper case first, because `ſ` and `ı` are equal to `s` and `i`
 * there.
 */
function foldSegment(segment: string): string {
  let end = segment.length;
  while (end > 1 && (segment[end - 1] === '.' || segment[end - 1] === ' ')) end--;
  return segment.slice(0, end).toUpperCase().toLowerCase();
}

/** Returns segments that are equal for all spellings of a path. */
export function foldPath(segments: readonly string[]): readonly string[] {
  return segments.filter((segment) => segment !== '').map(foldSegment);
}

/**
 * Returns the path that a server finds if it decodes slashes first, as nginx and WSGI do. `climbs`: whether it
 * contained `..`.
 */
export function splitAtSlashes(segments: readonly string[]): { readonly path: string[]; readonly climbs: boolean } {
  const pieces = segments.flatMap((segment) => segment.split('/'));
  const path: string[] = [];
  for (const piece of pieces) {
    if (piece === '..') path.pop();
    else if (piece !== '.' && piece !== '') path.push(piece);
  }
  return { path, climbs: pieces.includes('..') };
}
