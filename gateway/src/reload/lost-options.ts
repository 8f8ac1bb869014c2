import type { CheckedConfig, ConfigProblem } from '@grapevine/shared/config/load.ts';
import type { ConfigChange } from './config-changes.ts';

/**
 * Options that decide who may call, how often, and where requests go. A running gateway never resets these options to
 * their defaults merely because they are missing from the file: the file may have been emptied, or be half written.
 */
const guarded = [
  'gateway.auth.jwksFile',
  'gateway.auth.apiKeysFile',
  'gateway.auth.revocationsFile',
  'gateway.auth.issuer',
  'gateway.auth.audience',
  'gateway.auth.claims',
  'gateway.auth.clockSkewSeconds',
  'gateway.bffs',
  'gateway.cellClaim',
  'gateway.cells',
  'gateway.ipAccess',
  'gateway.rateLimit.principal',
  'gateway.rateLimit.address',
  'gateway.routes',
  'gateway.extraRoutes',
  'gateway.upstreams.web',
  'gateway.upstreams.mobile',
];
/** Lists and maps whose entries a reload may remove, as long as the option itself stays in the file. */
const collections = ['gateway.routes', 'gateway.extraRoutes', 'gateway.cells'];
/**
 * Changes in these sections are rejected when the new file is a prefix of the old file, because the new file was then
 * probably truncated.
 */
const guardedSections = [...collections, 'gateway.auth', 'gateway.ipAccess', 'gateway.rateLimit', 'gateway.upstreams'];

/**
 * Matches the beginning of a change's path if the change is in a guarded list of claims. As with `collections`, a
 * reload may remove entries from such a list, but not the list itself.
 */
const claimList = /^gateway\.auth\.(?:claims\.grants|(?:claims|issuers\.[^.]+\.claims|signIn)\.require)(?=\.|$)/;

/** A configuration, also as it was before defaults were added. */
export type WrittenConfig = Pick<CheckedConfig, 'text' | 'options' | 'config'>;

/**
 * Returns the reasons why `next` was probably not meant to replace `before`, given the changes; empty if there are
 * none.
 */
export function lostOptions(
  before: WrittenConfig,
  next: WrittenConfig,
  changes: readonly ConfigChange[],
): readonly ConfigProblem[] {
  if (next.text.trim() === '' && before.text.trim() !== '') {
    return [{ place: 'configuration', message: 'the file is empty, but contained options before' }];
  }
  const isCutOff = next.text.length < before.text.length && before.text.startsWith(next.text);
  // The BFFs of cells replace the BFFs in `gateway.upstreams`, and a standalone gateway has no BFFs.
  const lacksBffs = isSet(next.options, 'gateway.cells') || before.config?.gateway.standalone === true;
  const options = lacksBffs ? guarded.filter((one) => !one.startsWith('gateway.upstreams.')) : guarded;
  const problems = changes.flatMap((change) => {
    const { path } = change;
    const option = claimList.exec(path)?.[0] ?? options.find((one) => isWithin(path, one));
    const needed = option && onlyHasToExist(option, change) ? option : path;
    if (option !== undefined && !isSet(next.options, needed)) return [missing(option)];
    if (!isCutOff || !guardedSections.some((section) => isWithin(path, section))) return [];
    const message =
      'the file is the beginning of the one before and looks cut off. If it is complete, add a comment line';
    return [{ place: path, message }];
  });
  // Several members of one option may have changed; report it once.
  return problems.filter(({ place }, index) => problems.findIndex((other) => other.place === place) === index);
}

/**
 * Whether it is enough that the guarded `option` is still in the file, even if the changed member of that option is
 * not. That holds for lists and maps from which entries may be removed. In an upstream, it holds if the change adds or
 * removes a member, because the ways to write an upstream have different members. A member of an upstream that only
 * gets another value must be in the file itself: otherwise it has fallen back to its default.
 */
function onlyHasToExist(option: string, { before, after }: ConfigChange): boolean {
  if (option.startsWith('gateway.upstreams.')) return before === undefined || after === undefined;
  return collections.includes(option) || claimList.test(option);
}

export function missing(option: string): ConfigProblem {
  const message = `is missing from the configuration. Write the value that you want, or restart the gateway to use the default`;
  return { place: option, message };
}

function isWithin(path: string, option: string): boolean {
  return path === option || path.startsWith(`${option}.`) || path.startsWith(`${option} `);
}

/** Whether `options` has a value for `path`. For anything inside a list, it is enough that the list exists. */
export function isSet(options: unknown, path: string): boolean {
  let at = options;
  for (const step of path.split('.')) {
    if (Array.isArray(at)) return true;
    if (typeof at !== 'object' || at === null || !Object.hasOwn(at, step)) return false;
    at = (at as Readonly<Record<string, unknown>>)[step];
  }
  return at !== undefined;
}
