import { readFileSync } from 'node:fs';
import { isMap, isNode, isScalar, isSeq } from 'yaml';
import type { z } from 'zod';
import { relevantIssues } from '../contracts/input/zod-messages.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { decodeText } from '../files/decode-text.ts';
import { type ParsedYaml, parseYaml, type TextPosition } from '../files/parse-yaml.ts';
import { type ExpressionProblem, expressionProblems } from './connectors/expression-problems.ts';
import { parseWritten } from './parse-written.ts';
import { type Config, configSchema } from './schema.ts';

const environmentPrefix = 'GRAPEVINE_';
/** Ids that some providers make of digits alone. As numbers, they would be rounded. */
const idOptions = ['clientId', 'audience', 'claimValues', 'azp', 'client_id'];

export interface ConfigSources {
  /** Path of the YAML file. Without it, only defaults and the environment apply. */
  readonly file?: string | undefined;
  /** The content of `file`, if it is not to be read from the disk. */
  readonly text?: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** A problem with its place; `config check` prints one per line. */
export interface ConfigProblem {
  /** `file:line:column`, or the environment variable's name. */
  readonly place: string;
  readonly message: string;
}

/**
 * Loads the configuration. The file overrides defaults, and environment variables override the file
 * (`GRAPEVINE_GATEWAY__RATE_LIMIT__MAX_KEYS=5` sets `gateway.rateLimit.maxKeys`; values are parsed as YAML). Throws
 * `CONFIG_INVALID`, which lists every problem with its place.
 */
export function loadConfig(sources: ConfigSources): Config {
  const result = checkConfig(sources);
  if (result.config !== undefined) return result.config;
  throw invalidConfig(result.problems);
}

/** Throws `CONFIG_INVALID` for syntax errors in the JSONata expressions of a configuration. */
export async function requireValidExpressions(config: Config, sources: ConfigSources): Promise<void> {
  const problems = (await expressionProblems(config)).filter(({ isSyntaxError }) => isSyntaxError);
  if (problems.length > 0) throw invalidConfig(withPlaces(problems, sources));
}

/**
 * Returns the syntax errors and unknown functions in the JSONata expressions of a configuration that was loaded from
 * `sources`.
 */
export async function checkExpressions(config: Config, sources: ConfigSources): Promise<ConfigProblem[]> {
  return withPlaces(await expressionProblems(config), sources);
}

function withPlaces(problems: readonly ExpressionProblem[], sources: ConfigSources): ConfigProblem[] {
  return problems.map(({ path, message }) => {
    const yaml = parseYaml(sources.text ?? readSource(sources.file));
    const { overrides } = applyEnvironment(yaml.value, sources.environment);
    return { place: placeIn(sources, yaml, overrides, path), message: `${path.join('.')}: ${message}` };
  });
}

export function invalidConfig(problems: readonly ConfigProblem[]): GrapevineError {
  const lines = problems.map((problem) => `${problem.place}: ${problem.message}`);
  return new GrapevineError('CONFIG_INVALID', lines.join('\n'), { extensions: { problems } });
}

export interface CheckedConfig {
  /** Absent when there are problems. */
  readonly config?: Config;
  readonly problems: readonly ConfigProblem[];
  /** The text of the file; empty without a file. */
  readonly text: string;
  /** Options that the file and the environment set, without defaults; absent if they have syntax errors. */
  readonly options?: unknown;
}

export function checkConfig(sources: ConfigSources): CheckedConfig {
  const text = sources.text ?? readSource(sources.file);
  const yaml = parseYaml(text, idOptions);
  const inFile = ({ line, column }: TextPosition): string => `${sources.file}:${line}:${column}`;
  const at = (offset: number): string => inFile(yaml.positionOf(offset));
  if (yaml.problems.length > 0) {
    return { text, problems: yaml.problems.map((problem) => ({ place: inFile(problem), message: problem.message })) };
  }
  const sections = yaml.value ?? {};
  if (typeof sections !== 'object' || Array.isArray(sections)) {
    return { text, problems: [{ place: at(0), message: 'expected sections such as `gateway:` at the top level' }] };
  }
  const { tree, overrides, problems } = applyEnvironment(sections, sources.environment);
  if (problems.length > 0) return { text, problems };
  const parsed = parseWritten(configSchema, tree);
  if (parsed.success) return { config: parsed.data, problems: [], text, options: tree };
  const placeOf = (path: readonly PropertyKey[]): string => placeIn(sources, yaml, overrides, path);
  const issues = relevantIssues(parsed.error.issues);
  return { text, options: tree, problems: issues.flatMap((issue) => explain(issue, placeOf)) };
}

/** Returns where an option is set. `overrides`: the environment variables by the paths that they set. */
function placeIn(
  { file }: ConfigSources,
  yaml: ParsedYaml,
  overrides: ReadonlyMap<string, string>,
  path: readonly PropertyKey[],
): string {
  const option = `${path.map(String).join('.')}.`;
  const isInFile = isMap(yaml.document.getIn(path, true));
  for (const [overridden, variable] of [...overrides].reverse()) {
    // A variable sets everything below its path, and creates the sections above it that the file does not have.
    if (option.startsWith(`${overridden}.`) || (!isInFile && overridden.startsWith(option))) return variable;
  }
  if (file === undefined) return 'configuration';
  const { line, column } = yaml.positionOf(offsetOf(yaml.document.contents, path) ?? 0);
  return `${file}:${line}:${column}`;
}

function readSource(file: string | undefined): string {
  if (file === undefined) return '';
  try {
    return decodeText(readFileSync(file));
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new GrapevineError('CONFIG_INVALID', `Cannot read the configuration file ${file}: ${reason}`, {
      cause: error,
    });
  }
}

function explain(issue: z.core.$ZodIssue, placeOf: (path: readonly PropertyKey[]) => string): ConfigProblem[] {
  const name = (path: readonly PropertyKey[]): string => path.map(String).join('.');
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map((key) => {
      const path = [...issue.path, key];
      return { place: placeOf(path), message: `${name(path)}: there is no such option` };
    });
  }
  return [{ place: placeOf(issue.path), message: `${name(issue.path)}: ${issue.message}` }];
}

interface Overridden {
  /** The options of the file and of the variables together. */
  readonly tree: unknown;
  /** The variables by the paths that they set, in the order in which they were applied. */
  readonly overrides: ReadonlyMap<string, string>;
  /** Variables that are not valid YAML. */
  readonly problems: readonly ConfigProblem[];
}

function applyEnvironment(sections: unknown, environment: ConfigSources['environment']): Overridden {
  let tree = sections;
  const overrides = new Map<string, string>();
  const problems: ConfigProblem[] = [];
  // Shorter names come first, so that the variable of an option overrides the variable of its section.
  for (const [variable, text] of Object.entries(environment).sort(([a], [b]) => a.length - b.length)) {
    // Options contain two underscores; variables of the CLI (GRAPEVINE_URL, GRAPEVINE_TOKEN) contain only single
    // underscores.
    if (text === undefined || !variable.startsWith(environmentPrefix) || !variable.includes('__')) continue;
    const path = pathIn(tree, variable.slice(environmentPrefix.length).split('__').map(camelCase));
    const { value, problems: mistakes } = parseVariable(path.at(-1) ?? '', text);
    // YAML reserves some first characters, such as @ and %, and reports them as mistakes. But the parser returns such a
    // text unchanged, so the text is accepted.
    if (value !== text) problems.push(...mistakes.map(({ message }) => ({ place: variable, message })));
    tree = withOption(tree, path, value);
    overrides.set(path.join('.'), variable);
  }
  return { tree, overrides, problems };
}

function parseVariable(option: string, text: string): Pick<ParsedYaml, 'value' | 'problems'> {
  if (!idOptions.includes(option)) return parseYaml(text, idOptions);
  // The parser recognizes an id by its key.
  const { value, problems } = parseYaml(`${option}:\n ${text.replaceAll('\n', '\n ')}`, idOptions);
  return { value: (value as Readonly<Record<string, unknown>> | undefined)?.[option], problems };
}

/** Shells allow no hyphen in the name of a variable, so `ORDERS_EU` also stands for an `orders-eu` that exists. */
function pathIn(section: unknown, [name, ...below]: readonly string[]): string[] {
  if (name === undefined) return [];
  const members = new Map<string, unknown>(Object.entries(section ?? {}));
  const isMeant = (key: string): boolean => key.includes('-') && camelCase(key.replaceAll('-', '_')) === name;
  const key = members.has(name) ? name : (members.keys().find(isMeant) ?? name);
  return [key, ...pathIn(members.get(key), below)];
}

function camelCase(words: string): string {
  return words.toLowerCase().replace(/_([a-z0-9])/g, (_, letter: string) => letter.toUpperCase());
}

/** Copies the sections on `path`, because aliases in the file can share them with other options. */
function withOption(section: unknown, [name, ...below]: readonly string[], value: unknown): unknown {
  if (name === undefined) return value;
  // No list has more than 10,000 items. A name that is not such an index replaces the list by a section, as it does
  // with any other value that is no section.
  const isItem = Array.isArray(section) && /^(0|[1-9]\d{0,3})$/.test(name);
  const isSection = typeof section === 'object' && section !== null && !Array.isArray(section);
  const members = new Map<string, unknown>(isItem || isSection ? Object.entries(section as object) : []);
  const changed = Object.fromEntries(members.set(name, withOption(members.get(name), below, value)));
  return isItem ? Object.assign([], changed) : changed;
}

/** Returns the offset in the file of the deepest part of `path` that exists. */
function offsetOf(root: unknown, path: readonly PropertyKey[]): number | undefined {
  let at = root;
  let offset: number | undefined;
  for (const step of path) {
    if (isSeq(at) && typeof step === 'number') {
      at = at.items[step];
      if (!isNode(at)) break;
      offset = at.range?.[0] ?? offset;
      continue;
    }
    if (!isMap(at)) break;
    const pair = at.items.find((item) => isScalar(item.key) && item.key.value === step);
    if (pair === undefined || !isScalar(pair.key)) break;
    offset = pair.key.range?.[0] ?? offset;
    at = pair.value;
  }
  return offset;
}
