import { documents } from '../documents/documents.ts';
import { type Message, type MessageData, messageFrom } from '../message.ts';
import type { MessageFilter } from '../message-filter.ts';
import { opened } from '../sealing.ts';
import type { Api, CallOptions } from '../transport/api.ts';
import { requireValidDates } from '../valid-dates.ts';

/**
 * A node finds `key` and times by an index. For `author` and `headers` it examines about 500 messages per page, which
 * can then have fewer messages than requested, or none, although more follow.
 */
export interface PageFilter extends MessageFilter {
  /** The earliest `createdAt`, inclusive. */
  readonly from?: Date | undefined;
  /** The latest `createdAt`, exclusive. */
  readonly until?: Date | undefined;
}

export interface PageOptions {
  /** The oldest messages, or the first messages after `after`. At most 100. */
  readonly first?: number | undefined;
  readonly after?: string | undefined;
  /** The newest messages, or the last messages before `before`. At most 100. */
  readonly last?: number | undefined;
  readonly before?: string | undefined;
  /** Only the newest message of each key, without deleted keys. */
  readonly newestPerKey?: boolean | undefined;
  readonly filter?: PageFilter | undefined;
  readonly signal?: AbortSignal | undefined;
}

// The first branch only lets TypeScript infer `Options`.
/**
 * `PageOptions`, except that `{ first: 10, last: 10 }` does not compile. A type in which both are optional still
 * compiles.
 */
export type FromOneEnd<Options> = [Options] extends [never]
  ? Options
  : [Options] extends [{ readonly first: number; readonly last: number }]
    ? Omit<PageOptions, 'last'>
    : PageOptions;

/** Messages of a topic, oldest first. */
export interface Page<Body = unknown> {
  readonly messages: readonly Message<Body>[];
  readonly hasNextPage: boolean;
  readonly hasPreviousPage: boolean;
  /** Pass it as `after` to read what follows. */
  readonly endCursor: string | undefined;
  /** Pass it as `before` to read what comes before. */
  readonly startCursor: string | undefined;
  /** Pass it to `subscribe` as `since` to continue exactly where this page ended. */
  readonly consistencyToken: string;
}

interface PageVariables extends Omit<PageOptions, 'signal'> {
  readonly topic: string;
  readonly consistencyToken: string | undefined;
}

interface PageData {
  readonly messages: {
    readonly edges: readonly { readonly node: MessageData }[];
    readonly pageInfo: {
      readonly hasNextPage: boolean;
      readonly hasPreviousPage: boolean;
      readonly startCursor: string | null;
      readonly endCursor: string | null;
    };
    readonly consistencyToken: string;
  };
}

/** Reads a page, and makes later reads of this client include it. Throws `TypeError` for an invalid date. */
export async function readPage<Body>(api: Api, variables: PageVariables, options: CallOptions): Promise<Page<Body>> {
  const { filter, first, last } = variables;
  requireValidDates(filter, 'filter.');
  const document = filter === undefined ? documents.page : documents.filteredPage;
  // Programs without types often pass texts, for example from a URL.
  const sent = { ...variables, first: numberIn(first), last: numberIn(last) };
  const { edges, pageInfo, consistencyToken } = (await api.graphql<PageData>(document, sent, options)).messages;
  api.coverage.add(consistencyToken, variables.consistencyToken);
  return {
    messages: await opened(
      api,
      edges.map(({ node }) => messageFrom<Body>(node)),
    ),
    ...pageInfo,
    startCursor: pageInfo.startCursor ?? undefined,
    endCursor: pageInfo.endCursor ?? undefined,
    consistencyToken,
  };
}

function numberIn(size: unknown): unknown {
  return typeof size === 'string' && /^\d+$/.test(size) ? Number(size) : size;
}
