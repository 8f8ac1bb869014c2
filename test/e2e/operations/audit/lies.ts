/** The ways in which a gateway can falsify a response in JSON. */
import type { Random } from '@grapevine/shared/ports/random.ts';

type Path = readonly string[];
type Container = Record<string, unknown>;

export interface Lie {
  readonly name: string;
  /** Returns a falsified copy of a response. */
  tell(response: unknown): unknown;
}

/**
 * Returns lies about every field, item and object of responses like `sample`: it is dropped, changed, or replaced by
 * its counterpart in one of the `donors`, which are true responses to other or earlier requests.
 */
export function liesAbout(sample: unknown, donors: Readonly<Container>, random: Random): Lie[] {
  return pathsOf(sample).flatMap((path) => {
    const place = random.below(2 ** 16);
    const edits: Record<string, (value: unknown) => unknown> = {
      drop: () => undefined,
      change: (value) => changed(value, place),
    };
    for (const [name, donor] of Object.entries(donors)) {
      const other = valueAt(donor, path);
      if (other !== undefined && JSON.stringify(other) !== JSON.stringify(valueAt(sample, path)))
        edits[name] = () => other;
    }
    return Object.entries(edits).map(([name, edit]) => ({
      name: `${name} ${path.join('.')}`,
      tell: (response: unknown) => edited(response, path, edit),
    }));
  });
}

function isContainer(value: unknown): value is Container {
  return typeof value === 'object' && value !== null;
}

function pathsOf(value: unknown): Path[] {
  if (!isContainer(value)) return [];
  return Object.entries(value).flatMap(([key, inner]) => [[key], ...pathsOf(inner).map((path) => [key, ...path])]);
}

function valueAt(value: unknown, path: Path): unknown {
  return path.reduce((outer, key) => (isContainer(outer) ? outer[key] : undefined), value);
}

function edited(value: unknown, [first, ...rest]: Path, edit: (value: unknown) => unknown): unknown {
  if (first === undefined) return edit(value);
  if (!isContainer(value)) return value;
  const copy = { ...value, [first]: edited(value[first], rest, edit) };
  return Array.isArray(value) ? Object.values(copy).filter((item) => item !== undefined) : copy;
}

/** Keeps the form of texts and numbers, so that more than a schema is needed to notice the change. */
function changed(value: unknown, place: number): unknown {
  if (typeof value === 'number') return value + 1;
  if (Array.isArray(value)) return [...value, value[0] ?? '0'.repeat(64)];
  if (typeof value !== 'string') return value === null ? 'AAAA' : null;
  // Not the last character: a time with 0 in the place of Z can mean the same.
  const at = place % Math.max(1, value.length - 1);
  return `${value.slice(0, at)}${value[at] === '0' ? '1' : '0'}${value.slice(at + 1)}`;
}
