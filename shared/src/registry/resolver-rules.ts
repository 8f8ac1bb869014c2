import { readFile } from 'node:fs/promises';
import { hostname } from 'node:os';

export type Environment = Readonly<Record<string, string | undefined>>;

/** How the system's resolver completes a name (resolv.conf(5)). */
export interface SearchRules {
  /** Without the final dot, so the root is the empty text. */
  readonly domains: readonly string[];
  /** A name with fewer dots is tried in the domains first. */
  readonly ndots: number;
}

/** The number of domains that resolvers use. */
const maxDomains = 32;
/** Resolvers reduce a higher `ndots` to this. */
const maxNdots = 15;

/** Returns the complete names that `name` may stand for, in the order in which the system's resolver tries them. */
export function searchOrder(name: string, { domains, ndots }: SearchRules): readonly string[] {
  if (name.endsWith('.')) return [name];
  const completed = domains.map((domain) => (domain === '' ? name : `${name}.${domain}`));
  const dots = name.split('.').length - 1;
  return [...new Set(dots < ndots ? [...completed, name] : [name, ...completed])];
}

/**
 * Reads the rules from the text of resolv.conf. The last `search` or `domain` line applies, and without one the domain
 * of `host`. The variables `LOCALDOMAIN` and `RES_OPTIONS` override the file.
 */
export function parseSearchRules(text: string, host: string, environment: Environment): SearchRules {
  const { LOCALDOMAIN: localDomain, RES_OPTIONS: moreOptions = '' } = environment;
  const overrides = [`options ${moreOptions}`, ...(localDomain === undefined ? [] : [`search ${localDomain}`])];
  const lines = [...text.split('\n'), ...overrides].map(wordsOf);
  const listed = lines.findLast(([keyword]) => keyword === 'search' || keyword === 'domain')?.slice(1);
  const domains = listed ?? (host.includes('.') ? [host.slice(host.indexOf('.') + 1)] : []);
  const options = lines.filter(([keyword]) => keyword === 'options').flat();
  const ndots = options.flatMap((option) => /^ndots:(\d+)/.exec(option)?.[1] ?? []).at(-1) ?? 1;
  return {
    domains: domains.slice(0, maxDomains).map((domain) => domain.replace(/\.$/, '')),
    ndots: Math.min(Number(ndots), maxNdots),
  };
}

/** Returns the system's current rules. */
export async function systemSearchRules(environment: Environment): Promise<SearchRules> {
  return parseSearchRules(await textOf('/etc/resolv.conf'), hostname(), environment);
}

/** Whether the system's hosts file has a line for `name` (hosts(5)). */
export async function isInHostsFile(name: string): Promise<boolean> {
  const lines = (await textOf('/etc/hosts')).toLowerCase().split('\n');
  const wanted = name.toLowerCase();
  return lines.some((line) => line.includes(wanted) && wordsOf(line).includes(wanted, 1));
}

/** Returns the words before a comment. */
function wordsOf(line: string): string[] {
  return line.replace(/#.*/, '').trim().split(/\s+/);
}

/** Resolvers take a file that they cannot read as empty. */
function textOf(path: string): Promise<string> {
  return readFile(path, 'utf8').catch(() => '');
}
