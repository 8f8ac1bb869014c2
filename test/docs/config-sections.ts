/** Cuts the JSON Schema of the configuration into sections, each with one table of options. */
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { z } from 'zod';

export type Schema = z.core.JSONSchema.JSONSchema;

export interface Section {
  /** `NAME` stands for a name that the user chooses, and `[]` for an item of a list. */
  readonly path: readonly string[];
  /** Tells the forms of one option apart, such as `kind: dns`. */
  readonly form: string | undefined;
  readonly description: string | undefined;
  readonly schema: Schema;
}

/** Returns the sections from top to bottom. Options that several places have, such as those of `tls`, are only listed at the first. */
export function configSections(): readonly Section[] {
  const root = z.toJSONSchema(configSchema, { io: 'input', unrepresentable: 'any' });
  const sections = sectionsBelow({ path: [], form: undefined, description: undefined, schema: root });
  const listed = new Map<string, Section>();
  for (const section of sections) {
    if (!listed.has(shapeOf(section.schema))) listed.set(shapeOf(section.schema), section);
  }
  return [...listed.values()];
}

/** Equal for objects with the same options. */
export function shapeOf({ properties }: Schema): string {
  return JSON.stringify(properties);
}

export function optionsOf({ properties = {} }: Schema): readonly (readonly [string, Schema])[] {
  return Object.entries(properties).filter((entry): entry is [string, Schema] => isSchema(entry[1]));
}

/** The forms that a value can have; only its own schema if it is no union. */
export function formsOf(schema: Schema): readonly Schema[] {
  return (schema.anyOf ?? schema.oneOf)?.flatMap(formsOf) ?? [schema];
}

/** Names an object in a union by its fixed option, or else by the first one that it requires. */
export function nameOfForm(schema: Schema): string | undefined {
  const fixed = optionsOf(schema).find(([, option]) => option.const !== undefined);
  return fixed === undefined ? schema.required?.[0] : `${fixed[0]}: ${fixed[1].const}`;
}

export function isSchema(value: unknown): value is Schema {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function sectionsBelow(at: Section): readonly Section[] {
  const { path, form, schema } = at;
  const forms = formsOf(schema);
  if (forms.length > 1) {
    return forms.flatMap((one) => sectionsBelow({ path, form: nameOfForm(one), description: undefined, schema: one }));
  }
  const options = optionsOf(schema).filter(([, option]) => option.const === undefined);
  const below = [['[]', schema.items], ['NAME', schema.additionalProperties], ...options] as const;
  const inner = below.flatMap(([step, one]) => {
    if (!isSchema(one)) return [];
    const description = one.description ?? (options.length === 0 ? at.description : undefined);
    return sectionsBelow({ path: [...path, step], form, description, schema: one });
  });
  return options.length === 0 ? inner : [at, ...inner];
}
