import { isDeepStrictEqual } from 'node:util';
import { stringify } from 'yaml';
import {
  configSections,
  formsOf,
  isSchema,
  nameOfForm,
  optionsOf,
  type Schema,
  type Section,
  shapeOf,
} from './config-sections.ts';
import { blocks, code, linkTo, listOf, prose, table } from './markdown.ts';

const introduction = `# Configuration

All services read the same YAML file, which \`--config\` names, and use the sections that concern them. Environment variables override the file, and the file
overrides the defaults.

\`\`\`yaml
gateway:
  port: 8443
  rateLimit:
    principal: { perSecond: 50, burst: 100 }
\`\`\`

- An option's variable stands below its description. Its value is YAML, so it can also be a list or a whole section: \`GRAPEVINE_NODE__SEEDS='[a.example:7201, b.example:7201]'\`. Options in the items of a list
  have no variables of their own.
- Options without a default are optional, unless they are marked as required.
- \`NAME\` stands for a name that you choose, and \`[]\` for an item of a list. Names of options end with their unit: \`Ms\` is milliseconds.
- Options that several sections share are described once. Their variables follow their own paths: that of \`bffMobile.seeds\` is \`GRAPEVINE_BFF_MOBILE__SEEDS\`.
- [\`grapevine config check\`](commands.md#grapevine-config-check) lists all problems of a file, and [\`grapevine config schema\`](commands.md#grapevine-config-schema) prints a
  JSON Schema for editors.

\`node tools/docs/main.ts\` generates this page from the schemas in \`shared/src/config\`.`;

/** A longer default, such as the built-in routes, does not fit into a table. In characters. */
const longestDefault = 500;
/** A single option that an earlier section has too is printed again, because a link would save the reader nothing. */
const fewestShared = 2;
/** In characters, with the targets of links. */
const longestRepeated = 100;
const formats: Readonly<Record<string, string>> = {
  uri: 'URL',
  date: 'date',
  'date-time': 'time',
  ipv4: 'IP address',
  ipv6: 'IP address',
  cidrv4: 'network',
  cidrv6: 'network',
};

type Option = readonly [name: string, schema: Schema];
type Options = readonly Option[];

/** Returns the section that lists the options of an object. */
type FindSection = (schema: Schema) => Section | undefined;

/** The content of docs/reference/configuration.md. */
export function configurationPage(): string {
  const sections = configSections();
  const byShape = new Map(sections.map((section) => [shapeOf(section.schema), section]));
  const find: FindSection = (schema) => byShape.get(shapeOf(schema));
  const tables = new Map<Section, Options>();
  const texts = sections.map((section) => {
    const options = allOptionsOf(section.schema);
    const below = options.filter((option) => isPlainSubsection(section, option, find));
    const shared = sharedOptions(section, tables);
    const own = options.filter((option) => !below.includes(option) && !shared?.names.includes(option[0]));
    tables.set(section, own);
    const links = below.map(([name, option]) => linkTo(headingOf(find(option) ?? section), code(name)));
    return blocks(
      openingOf(section),
      shared === undefined
        ? ''
        : `It has ${listOf(shared.names.map(code))} as in ${linkTo(shared.heading, shared.heading)}.`,
      links.length === 0 ? '' : `**Sections:** ${links.join(', ')}`,
      table(
        ['option', 'values', 'default', 'description'],
        withoutRepeatedValues(own.filter(isChoice).map((option) => rowOf(section, option, find))),
      ),
    );
  });
  return `${blocks(introduction, ...texts)}\n`;
}

/** False for an option such as `kind: dns`, if the heading of its section says all about it. */
function isChoice([, option]: Option): boolean {
  return option.const === undefined || option.description !== undefined;
}

/** Refers to the row above instead of repeating a long list of values. */
function withoutRepeatedValues(rows: readonly (readonly string[])[]): readonly (readonly string[])[] {
  return rows.map((row, index) => {
    const [, values = ''] = row;
    return values.length > longestRepeated && values === rows[index - 1]?.[1] ? row.with(1, 'as above') : row;
  });
}

function allOptionsOf(schema: Schema): Options {
  const { additionalProperties: further } = schema;
  const named = isSchema(further) ? [['NAME', { description: 'Any further one.', ...further }] as const] : [];
  return [...optionsOf(schema), ...named];
}

/** Whether the option has a heading of its own, below which the reader finds all that its row would say. */
function isPlainSubsection({ path, schema }: Section, [name, option]: Option, find: FindSection): boolean {
  const hasHeading = isDeepStrictEqual(find(option)?.path, [...path, name]);
  return hasHeading && !isRequired(schema, name) && defaultOf(option) === '';
}

/** Finds the earlier table that already describes most options of a section. */
function sharedOptions(
  { schema }: Section,
  tables: ReadonlyMap<Section, Options>,
): { readonly heading: string; readonly names: readonly string[] } | undefined {
  return [...tables]
    .map(([earlier, rows]) => ({
      heading: headingOf(earlier),
      names: optionsOf(schema)
        .filter((option) => rows.some((row) => isDeepStrictEqual(row, option)))
        .map(([name]) => name)
        // A required option keeps its row, so that the reader cannot miss it.
        .filter((name) => !isRequired(schema, name) && !isRequired(earlier.schema, name)),
    }))
    .sort((a, b) => b.names.length - a.names.length)
    .find(({ names }) => names.length >= fewestShared);
}

function isRequired({ required = [] }: Schema, name: string): boolean {
  return required.includes(name);
}

function openingOf(section: Section): string {
  const { path, form, description = '', otherPaths } = section;
  const others = form === undefined ? [...new Set(otherPaths.map(nameOf))] : [];
  return blocks(
    `${path.length > 1 ? '###' : '##'} ${headingOf(section)}`,
    prose(description),
    others.length === 0 ? '' : `The same options are in ${listOf(others)}.`,
  );
}

function rowOf({ path, schema }: Section, [name, option]: Option, find: FindSection): readonly string[] {
  const variable = option.properties === undefined ? variableOf([...path, name]) : undefined;
  return [
    code(name),
    valuesOf(option, find),
    isRequired(schema, name) ? 'required' : defaultOf(option),
    [prose(option.description ?? ''), variable && code(variable)].filter(Boolean).join('<br>'),
  ];
}

function headingOf({ path, form }: Section): string {
  if (path.length === 0) return 'Top level';
  return form === undefined ? nameOf(path) : `${nameOf(path)} with ${code(form)}`;
}

function nameOf(path: readonly string[]): string {
  return code(path.join('.').replaceAll('.[]', '[]'));
}

/** Undefined for options at the top level and in lists, which no variable can set. */
function variableOf(path: readonly string[]): string | undefined {
  if (path.length < 2 || path.includes('[]')) return undefined;
  return `GRAPEVINE_${path.map((step) => step.replace(/(?<=[a-z0-9])[A-Z]/g, '_$&').toUpperCase()).join('__')}`;
}

function defaultOf(schema: Schema): string {
  const { default: value } = schema;
  // The default of a section would hide those of its options, which also apply.
  if (value === undefined || optionsOf(schema).some(([, option]) => option.default !== undefined)) return '';
  const text = stringify(value, { collectionStyle: 'flow', flowCollectionPadding: false, lineWidth: 0 }).trim();
  if (text === '{}') return '';
  return text.length > longestDefault ? 'built in' : code(text);
}

function valuesOf(schema: Schema, find: FindSection): string {
  // Lists come last, so that the other forms do not read as their items.
  const forms = formsOf(schema).toSorted((a, b) => Number(a.type === 'array') - Number(b.type === 'array'));
  const texts = forms.flatMap((form) => {
    const choices = form.enum ?? (form.const === undefined ? undefined : [form.const]);
    if (choices !== undefined) return choices.map((choice) => code(String(choice)));
    if (form.properties === undefined) return typeOf(form, find);
    const text = forms.length === 1 ? 'section' : code(`{${nameOfForm(form)}}`);
    const section = find(form);
    return section === undefined ? text : linkTo(headingOf(section), text);
  });
  return new Intl.ListFormat('en-GB', { type: 'disjunction' }).format(new Set(texts));
}

function typeOf(schema: Schema, find: FindSection): string {
  const { type, format = '', items, additionalProperties: values } = schema;
  if (isSchema(items)) return `list${range(schema.minItems, schema.maxItems, ' items')} of ${valuesOf(items, find)}`;
  if (isSchema(values)) return `map of ${valuesOf(values, find)}`;
  if (type === 'string') return formats[format] ?? `text${range(undefined, schema.maxLength, ' characters')}`;
  return `${type}${range(schema.minimum, schema.maximum)}`;
}

function range(min: number | undefined, max: number | undefined, unit = ''): string {
  // zod gives every integer the bounds of the safe integers, which tell the reader nothing.
  const [from, to] = [min, max].map((one) =>
    Math.abs(one ?? 0) === Number.MAX_SAFE_INTEGER ? undefined : one?.toLocaleString('en'),
  );
  if (to === undefined) return from === undefined || unit !== '' ? '' : ` (at least ${from})`;
  return ` (${from ?? 'up'} to ${to}${unit})`;
}
