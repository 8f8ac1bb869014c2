import { type GrapevineError, itemError } from '../client-error.ts';
import type { Draft } from '../message.ts';
import type { Api, CallOptions } from '../transport/api.ts';
import { isTooLarge } from '../transport/json-request.ts';
import { itemsPerRequest, type PublishAllOptions, publishDrafts } from './publishing.ts';

/** What became of a message of `publishAll`: it was stored with this id, or refused with this error. */
export type PublishResult =
  | { readonly id: string; readonly idMayChange: boolean; readonly error?: undefined }
  | { readonly id?: undefined; readonly error: GrapevineError };

/** A message, and the index of its result. */
type IndexedDraft = readonly [index: number, draft: Draft];

/**
 * Publishes messages in one request after another, or all in one if they are `atomic`. Returns one result per message.
 */
export async function publishAll(
  api: Api,
  drafts: readonly Draft[],
  mode: PublishAllOptions,
  options: CallOptions,
): Promise<readonly PublishResult[]> {
  const results: PublishResult[] = [];
  // A message that the caller can send again, as after `QUEUE_FULL`, must not be overtaken by a later request. So its
  // error also applies to the rest of its lane: its topic, or with `inOrder` all topics.
  const blocked = new Map<string, GrapevineError>();
  const laneOf = ({ topic }: Draft): string => (mode.inOrder ? '' : topic);

  const send = async (part: readonly IndexedDraft[]): Promise<void> => {
    const sent: IndexedDraft[] = [];
    for (const [index, draft] of part) {
      const error = blocked.get(laneOf(draft));
      if (error) results[index] = { error };
      else sent.push([index, draft]);
    }
    const [first] = sent;
    if (first === undefined) return;
    try {
      const items = sent.map(([, draft]) => draft);
      const received = await publishDrafts(api, items, mode, options);
      for (const [i, [index, draft]] of sent.entries()) {
        const item = received[i];
        const result: PublishResult =
          item?.id === undefined ? { error: itemError(item?.error) } : { id: item.id, idMayChange: item.idMayChange };
        results[index] = result;
        if (result.error?.retryable) blocked.set(laneOf(draft), result.error);
      }
    } catch (error) {
      if (mode.atomic || !isTooLarge(error)) throw error;
      if (sent.length === 1) {
        results[first[0]] = { error };
        return;
      }
      const half = Math.ceil(sent.length / 2);
      await send(sent.slice(0, half));
      await send(sent.slice(half));
    }
  };

  const all = [...drafts.entries()];
  const size = mode.atomic ? all.length : itemsPerRequest;
  for (let start = 0; start < all.length; start += size) await send(all.slice(start, start + size));
  return results;
}
