/** Draws mistakes from the schema of the configuration, so that a new option needs no new fault. */
import { isDeepStrictEqual } from 'node:util';
import { type Config, configSchema } from '@grapevine/shared/config/schema.ts';
import { z } from 'zod';
import type { World } from '../world.ts';

type Schema = z.core.JSONSchema.JSONSchema;
type Section = Readonly<Record<string, unknown>>;

/** An option or a section. */
interface Option {
  readonly path: readonly string[];
  readonly schema: Schema;
}

export interface Mistake {
  /** Such as `node.queues.voters`. */
  readonly option: string;
  /** Undefined if the option is absent. */
  readonly value: unknown;
  readonly config: Config;
}

/** The other sections belong to other processes, or to ports that the simulator replaces. */
const sectionsOfNodes = configSchema.pick({ node: true, archive: true, cell: true });
const options = optionsIn(z.toJSONSchema(sectionsOfNodes, { io: 'input', unrepresentable: 'any' }), []);
const defaults = configSchema.parse({});

/** Returns a valid configuration that differs from `right` in one option or section. */
export function drawMistake(world: World, right: Config): Mistake {
  const written = options.filter(({ path }) => !isDeepStrictEqual(valueAt(right, path), valueAt(defaults, path)));
  const shared = options.filter(({ schema }) => schema.description?.includes('the same on every node'));
  const writtenAndShared = written.filter((option) => shared.includes(option));
  for (;;) {
    // Operators slip where they write, and most is at stake where nodes have to agree.
    const { path, schema } = world.pick(
      world.pick([options, options, written, shared, writtenAndShared, writtenAndShared]),
    );
    const value = world.random.float() < 0.3 ? undefined : drawValue(world, schema, valueAt(right, path));
    const { data: config } = configSchema.safeParse(withValue(right, path, value));
    const isMistake = config !== undefined && JSON.stringify(config) !== JSON.stringify(right);
    if (isMistake) return { option: path.join('.'), value, config };
  }
}

function optionsIn(section: Schema, above: readonly string[]): Option[] {
  return propertiesOf(section).flatMap(([name, schema]) => {
    const path = [...above, name];
    return [{ path, schema }, ...optionsIn(schema, path)];
  });
}

/** The value can still break a rule that spans several options. */
function drawValue(world: World, schema: Schema, right?: unknown): unknown {
  const alternatives = schema.oneOf ?? schema.anyOf;
  if (alternatives !== undefined) return drawValue(world, world.pick(alternatives));
  if (schema.const !== undefined) return schema.const;
  if (schema.enum !== undefined) return world.pick(schema.enum);
  switch (schema.type) {
    case 'boolean':
      return right !== true;
    case 'integer':
    case 'number':
      return drawNumber(world, schema, right);
    case 'string':
      return drawText(world, schema);
    case 'array':
      return drawList(world, schema.items as Schema, Array.isArray(right) ? right : []);
    case 'object':
      // In a section that exists, the options get their mistakes one at a time.
      return right ?? drawSection(world, schema);
    default:
      throw new TypeError(`Expected a schema for which a value can be drawn, found ${JSON.stringify(schema)}.`);
  }
}

function drawNumber(world: World, { minimum = 0, maximum = Number.MAX_SAFE_INTEGER }: Schema, right: unknown): number {
  const slips = typeof right === 'number' ? [Math.ceil(right / 10), right * 10] : [minimum, 2 * minimum];
  return world.pick([minimum, minimum, maximum, ...slips]);
}

function drawText(world: World, { pattern = '' }: Schema): string {
  const { name } = world.suspect;
  const other = world.pick(world.nodes).name;
  const texts = ['*', name, other, 'other', 'other/', 'other:7201', '127.0.0.1', 'http://other'];
  const valid = texts.filter((text) => new RegExp(pattern).test(text));
  // The first ones can do the most harm.
  return world.pick(world.random.float() < 0.7 ? valid.slice(0, 1) : valid);
}

function drawList(world: World, items: Schema, right: readonly unknown[]): unknown[] {
  const item = drawValue(world, items);
  const shorter = right.toSpliced(Math.floor(right.length * world.random.float()), 1);
  return world.pick([[item], [item], [item], [item, ...right], shorter, right.toReversed()]);
}

function drawSection(world: World, schema: Schema): Section {
  const chosen = propertiesOf(schema).filter(([name]) => schema.required?.includes(name) || world.random.float() < 0.7);
  return Object.fromEntries(chosen.map(([name, property]) => [name, drawValue(world, property)]));
}

function propertiesOf({ properties = {} }: Schema): [string, Schema][] {
  return Object.entries(properties as Record<string, Schema>);
}

function valueAt(config: Config, path: readonly string[]): unknown {
  return path.reduce<unknown>((section, name) => (section as Section | undefined)?.[name], config);
}

function withValue(section: unknown, [name, ...rest]: readonly string[], value: unknown): unknown {
  if (name === undefined) return value;
  const fields = section as Section | undefined;
  return { ...fields, [name]: withValue(fields?.[name], rest, value) };
}
