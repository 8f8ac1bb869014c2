import { GrapevineError } from '../client-error.ts';
import type { Draft, Message } from '../message.ts';
import { requiring } from '../reading/consistency.ts';
import type { Page } from '../reading/pages.ts';
import type { Api, CallOptions } from '../transport/api.ts';
import { pause, retryForMs } from '../transport/retry.ts';
import type { Published } from './publishing.ts';

/**
 * After each conflict, the longest pause of `update` doubles from `firstPauseMs` to `lastPauseMs`, in milliseconds. A
 * conflict takes a few milliseconds, and the last pause is long enough for hundreds of clients that change one key.
 */
const firstPauseMs = 10;
const lastPauseMs = 1_000;

/**
 * Publishes a message if `newest` is the newest message of its key. Later reads of this client include the message, or
 * after `KEY_CHANGED`, the message that caused the conflict. `written` is a token for the writes that the condition has
 * to see. `hasOwnKey`: whether the application has chosen the idempotency key.
 */
export async function publishDraftIf(
  api: Api,
  draft: Draft,
  newest: string | null,
  written: string | undefined,
  hasOwnKey: boolean,
  options: CallOptions,
): Promise<Published> {
  const { topic, ...content } = draft;
  // URL parsers would remove the segments `.` and `..`.
  const path = `/mobile/v1/topics/${encodeURIComponent(topic).replace(/^\.\.?$/, '~$&')}/state`;
  const after = [...api.starting].filter(({ selects }) => selects(draft));
  try {
    const response = await api.call(
      { method: 'POST', path, body: { ...content, newest }, headers: requiring(written), after },
      options,
    );
    const { id, heldBy, idMayChange, token } = response as Published & { readonly token: string };
    // The node that owns this topic has the message anyway. The owners of other topics need the message only to detect
    // a reused idempotency key, and only the application reuses keys.
    if (hasOwnKey) api.coverage.wrote(token);
    else api.coverage.add(token);
    return { id, heldBy, idMayChange };
  } catch (error) {
    if (error instanceof GrapevineError && error.consistencyToken) api.coverage.add(error.consistencyToken);
    throw error;
  }
}

/** Reads, changes and writes a key until no other write comes between, for up to `retryForMs`. */
export async function updateKey<Body>(
  given: string,
  read: (key: string) => Promise<Page<Body>>,
  change: (old: Message<Body> | undefined) => unknown,
  write: (key: string, body: unknown, newest: string | null) => Promise<Published>,
  signal: AbortSignal | undefined,
): Promise<Published> {
  const lastRetryMs = Date.now() + retryForMs;
  for (let key = given, pauseMs = firstPauseMs; ; pauseMs = Math.min(2 * pauseMs, lastPauseMs)) {
    const [old] = (await read(key)).messages;
    // A message that cannot be decrypted has no body, so `change` would treat the key as absent and overwrite it.
    if (old?.error) throw old.error;
    const body = await change(old);
    try {
      return await write(key, body, old?.id ?? null);
    } catch (error) {
      if (!(error instanceof GrapevineError) || error.code !== 'KEY_CHANGED' || Date.now() > lastRetryMs) throw error;
      // An end user's `card` is stored as `~ada~card`, unless keys are shared.
      key = error.key ?? key;
      await pause(Math.random() * pauseMs, signal);
    }
  }
}
