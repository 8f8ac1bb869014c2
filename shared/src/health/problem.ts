import { named } from '../contracts/cluster/agreement-words.ts';

/** The page of the console that shows more about a problem. */
export type ConsolePage =
  | { readonly page: 'overview' | 'gateway' | 'queues' }
  | { readonly page: 'node' | 'queue'; readonly name: string }
  | { readonly page: 'compare'; readonly a?: string; readonly b?: string };

/** In the order in which problems are shown: a `cause` leads to faults, and a `warning` has done no harm yet. */
export const ranks = ['cause', 'fault', 'effect', 'warning'] as const;

/** Something that needs an operator. Its texts contain names and reasons from servers, unescaped. */
export interface Problem {
  /** Without a full stop, because it can begin with a name and end with a command. */
  readonly sentence: string;
  /** A short form for the title of a page. Absent if the sentence is short and begins with a name. */
  readonly headline?: string;
  /** Additional lines, such as what to do. */
  readonly details?: readonly string[];
  readonly place: ConsolePage;
  /** The name of the node, or the URL of the process, whose outage would explain the problem. */
  readonly about?: string;
  /**
   * The hosts, nodes or URLs of processes that are to blame. Default: what the problem is `about`, or the node of its
   * page.
   */
  readonly suspects?: readonly string[];
  /**
   * The hosts, nodes or URLs of processes that have seen the problem. Absent if a process reports the problem about
   * itself.
   */
  readonly observers?: readonly string[];
  /** Whether the node that the problem is `about` may be gone for good. */
  readonly mayBeLost?: boolean;
  /** Decides where the problem is listed among the other problems. Default: `fault`. */
  readonly rank?: (typeof ranks)[number];
  /** For a `warning`: the milliseconds until the problem does harm, if that is known. */
  readonly dueInMs?: number;
  /** The manual's page and anchor. */
  readonly runbook: `docs/reference/runbooks.md#${string}`;
}

/** `host a`, `hosts a and b`. */
export function hostsNamed(hosts: readonly string[]): string {
  const distinct = new Set(hosts);
  return `${distinct.size === 1 ? 'host' : 'hosts'} ${named(distinct)}`;
}

/** `a job`, `2 jobs`. */
export function oneOrMany(count: number, noun: string): string {
  return count === 1 ? `a ${noun}` : `${count} ${noun}s`;
}
