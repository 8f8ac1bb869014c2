import { placeholder } from '@grapevine/shared/config/gateway/compose-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { pathOf } from '@grapevine/shared/http/target-path.ts';
import { pathSegments } from '@grapevine/shared/routes/request-target.ts';

/** Decoded values, by the names of their placeholders. */
export type Parameters = ReadonlyMap<string, readonly string[]>;

/** Encoding can triple a value, and many servers reject longer request lines. */
const maxTargetLength = 8_000;

/** Returns the parameters of a request that matches the path `pattern`. */
export function parametersOf(pattern: string, target: string): Parameters {
  const parameters = new Map<string, string[]>();
  const segments = pathSegments(target);
  for (const [position, segment] of pattern.split('/').slice(1).entries()) {
    if (segment.startsWith('{')) parameters.set(segment.slice(1, -1), [segments[position] ?? '']);
  }
  for (const [name, value] of new URLSearchParams(target.slice(pathOf(target).length))) {
    parameters.getOrInsert(`query.${name}`, []).push(value);
  }
  return parameters;
}

/**
 * Fills in a part's path and query. Values are percent-encoded, so each value stays within its segment or query
 * parameter. A query parameter without its value is left out, and a parameter with several values is repeated. Throws
 * `BAD_REQUEST` for a value that the path cannot take.
 */
export function partTarget(template: string, parameters: Parameters): string {
  const [path = '', query] = template.split('?');
  const filledPath = path.replace(placeholder, (_, name: string) => segmentValue(name, parameters));
  const pairs = (query?.split('&') ?? [])
    .filter((pair) => pair.matchAll(placeholder).every(([, name = '']) => parameters.has(name)))
    .flatMap((pair) => filledPairs(pair, parameters));
  const target = pairs.length === 0 ? filledPath : `${filledPath}?${pairs.join('&')}`;
  if (target.length <= maxTargetLength) return target;
  throw new GrapevineError('BAD_REQUEST', `The parameters make a URL of more than ${maxTargetLength} characters.`);
}

/**
 * Fills in the placeholders of a query's `name=value` pair. A pair with one placeholder is repeated for each value. A
 * pair with several placeholders is not repeated, because their values would multiply.
 */
function filledPairs(pair: string, parameters: Parameters): readonly string[] {
  const [name = '', ...others] = Array.from(pair.matchAll(placeholder), ([, one]) => one);
  const values = others.length === 0 ? parameters.get(name) : undefined;
  if (values !== undefined) return values.map((value) => pair.replace(placeholder, () => encodeURIComponent(value)));
  return [pair.replace(placeholder, (_, one: string) => encodeURIComponent(onlyValue(one, parameters)))];
}

function onlyValue(name: string, parameters: Parameters): string {
  const [value = '', ...others] = parameters.get(name) ?? [];
  if (others.length === 0) return value;
  throw new GrapevineError('BAD_REQUEST', `The parameter ${name} has ${others.length + 1} values, expected one.`);
}

function segmentValue(name: string, parameters: Parameters): string {
  const value = onlyValue(name, parameters);
  if (value === '') throw new GrapevineError('BAD_REQUEST', `The parameter ${name} is missing or empty.`);
  // Some servers decode slashes first, and then resolve dot segments.
  if (value.split('/').some((piece) => piece === '.' || piece === '..')) {
    throw new GrapevineError('BAD_REQUEST', `The parameter ${name} contains a dot segment.`);
  }
  return encodeURIComponent(value);
}
