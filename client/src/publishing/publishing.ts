/** The one request by which the library publishes: the REST API's outbox, which has a result for each message. */

import { type GrapevineError, itemError } from '../client-error.ts';
import type { Draft } from '../message.ts';
import type { Api, Call, CallOptions } from '../transport/api.ts';

/** Messages in one request: the API's limit. */
export const itemsPerRequest = 100;
/**
 * Characters of messages as JSON in one request. Each takes up to three bytes, and the API accepts 2 MiB by default.
 */
export const charactersPerRequest = 256 * 1024;

/** How many nodes a publish waits for. */
export interface Copies {
  /** Nodes that must have the message on disk before the call returns; 1 when absent. */
  readonly acks?: number | undefined;
  /**
   * Whether the publish fails with `TOO_FEW_COPIES` if fewer than `acks` nodes have the message. That error is retried
   * like other retryable errors.
   */
  readonly requireAcks?: boolean | undefined;
}

export interface PublishAllOptions extends Copies {
  /**
   * If true, all messages after a message that gets `QUEUE_FULL` get this error too, so that no message overtakes the
   * refused message.
   */
  readonly inOrder?: boolean | undefined;
  /**
   * If true, no message is stored if any message is refused, and all messages get that error. All messages must fit
   * into one request: at most 100, and by default 2 MiB.
   */
  readonly atomic?: boolean | undefined;
}

export interface Published {
  readonly id: string;
  /** Nodes that have the message on disk. */
  readonly heldBy: number;
  /** Whether another message with the same idempotency key can still replace this message. */
  readonly idMayChange: boolean;
}

interface ItemError {
  readonly code: string;
  readonly detail: string;
  readonly retryable: boolean;
}

/** The result for one message: it was stored, or has an error. */
type ItemResult = (Published & { readonly error?: undefined }) | { readonly id?: undefined; readonly error: ItemError };

interface OutboxResponse {
  readonly results?: readonly ItemResult[];
  /** Absent if no message was stored. */
  readonly token?: string;
}

/** Publishes messages in order, all in one request. Returns the results in the same order. */
export async function publishDrafts(
  api: Api,
  items: readonly Draft[],
  { inOrder, atomic, ...copies }: PublishAllOptions,
  options: CallOptions,
): Promise<readonly ItemResult[]> {
  const errorIn = (response: unknown, mayRenew: boolean): GrapevineError | undefined => {
    const forbidden = mayRenew ? resultsIn(api, response).find(({ error }) => error?.code === 'FORBIDDEN') : undefined;
    return forbidden && itemError(forbidden.error);
  };
  const headers = { ...(inOrder && { 'grapevine-in-order': 'true' }), ...(atomic && { 'grapevine-atomic': 'true' }) };
  const call: Call = {
    method: 'POST',
    path: outboxPath(copies),
    body: { items },
    headers,
    errorIn,
    after: [...api.starting].filter(({ selects }) => items.some(selects)),
  };
  return resultsIn(api, await api.call(call, options));
}

export function outboxPath({ acks, requireAcks }: Copies): string {
  let query = '';
  if (acks !== undefined && acks !== null) query += `&acks=${encodeURIComponent(acks)}`;
  if (requireAcks === true) query += '&requireAcks=true';
  return `/mobile/v1/outbox${query.replace('&', '?')}`;
}

/** Returns the results of a response, and makes later reads of this client include its messages. */
export function resultsIn(api: Api, response: unknown): readonly ItemResult[] {
  const { results = [], token } = (response ?? {}) as OutboxResponse;
  if (token) api.coverage.wrote(token);
  return results;
}
