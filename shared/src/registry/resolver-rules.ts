import { readFile } from 'node:fs/promises';
import { hostname } from 'node:os';

export type Environment = Readonly<Record<string, string | undefined>>;

/** How the system's resolver completes a name (resolv.conf(5)). */
export interface SearchRules {
  /** Without the final dot, so the root is the empty text. */
  readonly domains: readonly string[];
  /** A name with fewer dots is tried in the domains first. */
  readonly ndots: number;
  /** Whether a name without a dot is not tried as written after the domains. */
  readonly noTldQuery: boolean;
}

/** The number of domains that resolvers use. */
const maxDomains = 32;
/** Resolvers reduce a higher `ndots` to this. */
const maxNdots = 15;

/** Returns the complete names that `name` may stand for, in the order in which the system's resolver tries them. */
export function searchOrder(name: string, { domains, ndots, noTldQuery }: SearchRules): readonly string[] {
  if (name.endsWith('.')) return [name];
  const completed = domains.map((domain) => (domain === '' ? name : `${name}.${domain}`));
  const dots = name.split('.').length - 1;
  if (dots >= ndots) return [...new Set([name, ...completed])];
  const isOnlyCompleted = noTldQuery && dots === 0 && completed.length > 0;
  return [...new Set(isOnlyCompleted ? completed : [...completed, name])];
}

/**
 * Reads the rules from the text of resolv.conf, as the GNU C library does. The last `search` or `domain` line applies,
 * and without such a line, the domain of `host`. The variables `LOCALDOMAIN` and `RES_OPTIONS` override the file.
 */
export function parseSearchRules(text: string, host: string, environment: Environment): SearchRules {
  const { LOCALDOMAIN: localDomain, RES_OPTIONS: moreOptions = '' } = environment;
  // A line counts only if it begins with its keyword and has a value. A `#` later in the line begins no comment.
  const lines = [...text.split('\n'), `options ${moreOptions}`].filter((line) => /^\w+\s+\S/.test(line)).map(wordsOf);
  const listed = localDomain === undefined ? listedDomains(lines) : wordsOf(localDomain);
  const domains = listed ?? (host.includes('.') ? [host.slice(host.indexOf('.') + 1)] : []);
  const options = lines.filter(([keyword]) => keyword === 'options').flat();
  const ndots = options.flatMap((option) => /^ndots:(\d*)/.exec(option)?.[1] ?? []).at(-1) ?? 1;
  return {
    domains: domains.slice(0, maxDomains).map((domain) => domain.replace(/^\.|\.$/g, '')),
    ndots: Math.min(Number(ndots), maxNdots),
    noTldQuery: options.some((option) => /^no[-_]tld[-_]query/.test(option)),
  };
}

/** Returns the domains of the last line that names domains. The keyword `domain` takes only one domain. */
function listedDomains(lines: readonly (readonly string[])[]): readonly string[] | undefined {
  const last = lines.findLast(([keyword]) => keyword === 'search' || keyword === 'domain');
  return last?.[0] === 'domain' ? last.slice(1, 2) : last?.slice(1);
}

/** Returns the system's current rules. */
export async function systemSearchRules(environment: Environment): Promise<SearchRules> {
  return parseSearchRules(await textOf('/etc/resolv.conf'), hostname(), environment);
}

/** Whether the system's hosts file has a line for `name` (hosts(5)). */
export async function isInHostsFile(name: string): Promise<boolean> {
  const lines = (await textOf('/etc/hosts')).toLowerCase().split('\n');
  const wanted = name.toLowerCase();
  return lines.some((line) => line.includes(wanted) && wordsOf(line.replace(/#.*/, '')).includes(wanted, 1));
}

function wordsOf(line: string): string[] {
  return line.trim().split(/\s+/);
}

/** Resolvers treat a file that they cannot read as empty. */
function textOf(path: string): Promise<string> {
  return readFile(path, 'utf8').catch(() => '');
}
