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
  /** Further places that have the same options. */
  readonly otherPaths: (readonly string[])[];
}

type FoundSection = Omit<Section, 'otherPaths'>;

/**
 * Returns the sections from top to bottom. Options that several places have, such as those of `tls`, are only listed at
 * the first.
 */
export function configSections(): readonly Section[] {
  const root = z.toJSONSchema(configSchema, { io: 'input', unrepresentable: 'any' });
  const listed = new Map<string, Section>();
  addSections({ path: [], form: undefined, description: undefined, schema: root }, listed);
  const sections = [...listed.values()];
  // A section inside a form names that form only if its path is ambiguous.
  const needsForm = ({ path, form, schema }: Section): boolean =>
    form === nameOfForm(schema) || sections.filter((other) => other.path.join() === path.join()).length > 1;
  return sections.map((section) => (needsForm(section) ? section : { ...section, form: undefined }));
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

/** Names an object in a union by its fixed option, or else by the first one that it requires or has. */
export function nameOfForm(schema: Schema): string | undefined {
  const fixed = optionsOf(schema).find(([, option]) => option.const !== undefined);
  return fixed === undefined ? (schema.required?.[0] ?? optionsOf(schema)[0]?.[0]) : `${fixed[0]}: ${fixed[1].const}`;
}

export function isSchema(value: unknown): value is Schema {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Adds the sections at and below a place to `listed`, by their shapes. */
function addSections(place: FoundSection, listed: Map<string, Section>): void {
  const { path, form, schema } = place;
  const forms = formsOf(schema);
  if (forms.length > 1) {
    for (const one of forms) addSections({ path, form: nameOfForm(one), description: undefined, schema: one }, listed);
    return;
  }
  const options = optionsOf(schema).filter(([, option]) => option.const === undefined);
  const earlier = listed.get(shapeOf(schema));
  if (earlier !== undefined) {
    earlier.otherPaths.push(path);
    return;
  }
  if (options.length > 0) listed.set(shapeOf(schema), { ...place, otherPaths: [] });
  for (const [step, one] of [['[]', schema.items], ['NAME', schema.additionalProperties], ...options] as const) {
    if (!isSchema(one)) continue;
    const description = one.description ?? (options.length === 0 ? place.description : undefined);
    addSections({ path: [...path, step], form, description, schema: one }, listed);
  }
}
