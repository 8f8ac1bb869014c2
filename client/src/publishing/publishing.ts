/** The one request by which the library publishes: the REST API's outbox, which has a result for each message. */

import { errorFrom, type GrapevineError } from '../client-error.ts';
import type { Draft } from '../message.ts';
import type { Api, Call, CallOptions } from '../transport/api.ts';

/** How many nodes a publish waits for. */
export interface Copies {
  /** Nodes that must have the message on disk before the call returns; 1 when absent. */
  readonly acks?: number | undefined;
  /** Whether fewer than `acks` nodes are an error, `TOO_FEW_COPIES`, which is retried like others. */
  readonly requireAcks?: boolean | undefined;
}

export interface Published {
  readonly id: string;
  /** Nodes that have the message on disk. */
  readonly heldBy: number;
}

/** The result for one message: it was stored, or has an error. */
interface ItemResult extends Partial<Published> {
  readonly error?: { readonly code: string; readonly detail: string; readonly retryable: boolean };
}

interface OutboxResponse {
  readonly results: readonly ItemResult[];
  /** Absent if no message was stored. */
  readonly token?: string;
}

/** Publishes messages in order, all in one request. Returns the results in the same order. */
export function publishDrafts(
  api: Api,
  drafts: readonly Draft[],
  copies: Copies,
  options: CallOptions,
): Promise<readonly ItemResult[]> {
  return send(api, outboxCall(drafts, copies), options);
}

/** Publishes one message. Its error is that of the call: it is retried or thrown. */
export async function publishDraft(api: Api, draft: Draft, copies: Copies, options: CallOptions): Promise<Published> {
  const [result] = await send(api, { ...outboxCall([draft], copies), errorIn: errorOfFirst }, options);
  const { id, heldBy } = result as Published;
  return { id, heldBy };
}

function errorOfFirst(response: unknown): GrapevineError | undefined {
  const result = (response as Partial<OutboxResponse> | null)?.results?.[0];
  return result?.id === undefined ? errorFrom(result?.error, 'The response has no result.') : undefined;
}

function outboxCall(items: readonly Draft[], { acks, requireAcks }: Copies): Call {
  const query = [];
  if (acks !== undefined && acks !== null) query.push(`acks=${encodeURIComponent(acks)}`);
  // Servers of release 0.2.0 do not know `requireAcks`, so it is only sent if it is needed.
  if (requireAcks === true) query.push('requireAcks=true');
  const path = query.length === 0 ? '/mobile/v1/outbox' : `/mobile/v1/outbox?${query.join('&')}`;
  return { method: 'POST', path, body: { items } };
}

async function send(api: Api, call: Call, options: CallOptions): Promise<readonly ItemResult[]> {
  const { results, token } = (await api.call(call, options)) as OutboxResponse;
  if (token !== undefined) api.coverage.add(token);
  return results;
}
