import { versionHeader, versionOf } from '@grapevine/shared/contracts/messages/publish-if.ts';
import { estimatedBytes } from '@grapevine/shared/log/entry.ts';
import { hlcMs, maxForwardMs } from '@grapevine/shared/log/hlc.ts';
import type { LocalEntry } from '../../../log/archived-record.ts';
import type { EntryDraft } from '../../../log/entry-draft.ts';
import type { RefusedCall } from '../records/records.ts';
import { maxPlannedBytes } from './plan-bytes.ts';
import { type Refusals, refusedCall } from './refusals.ts';

interface StoredMessage {
  readonly id: string;
  readonly entry: LocalEntry;
}

/** What a node still knows of a message that was erased within minutes after its publish. */
export interface ErasedMessage {
  readonly id: string;
  readonly entry: Pick<LocalEntry, 'origin' | 'seq' | 'hlc' | 'topic'>;
  readonly version: number;
  hadKey(key: string): boolean;
}

/** A request to store a message only if the newest message of its key is still `newest`. */
export interface ConditionalPublish {
  readonly ticket: number;
  /** The topic. A topic belongs to the same slot as a group with the same name. */
  readonly group: string;
  readonly key: string;
  readonly author: string;
  readonly idempotencyKey: string;
  /** The id of a message, or null if the key has to be absent or ended. */
  readonly newest: string | null;
  /** Undefined if a rule such as a schema refuses the message. The request then succeeds only if it is a retry. */
  readonly draft: EntryDraft | undefined;
}

/** How a conditional publish has ended. */
export type Verdict =
  | { readonly kind: 'stored' | 'repeated'; readonly message: StoredMessage | ErasedMessage }
  /**
   * - `changed`: the condition is false.
   * - `changed-before`: the condition was false for another attempt of the same call.
   * - `too-many-refusals`: the condition is or was false, but the author has reached the limit on remembered refusals.
   * - `reused`: the idempotency key belongs to a message with another topic or key.
   * - `unacceptable`: the request has no draft.
   * - `ahead`: the newest message has a time in the future, so a new message would not replace it.
   * - `unreadable`: a message on which the verdict depends is corrupted, or is not known any more.
   */
  | {
      readonly kind:
        | 'changed'
        | 'changed-before'
        | 'too-many-refusals'
        | 'reused'
        | 'unacceptable'
        | 'ahead'
        | 'unreadable';
    };

export interface Decided {
  readonly ticket: number;
  readonly verdict: Verdict;
}

/** The visible messages on this node's disk. */
export interface KeyReader {
  /** The newest message of a key, even if it deletes the key. */
  newest(topic: string, key: string): StoredMessage | undefined | 'damaged';
  /** The message that owns an idempotency key, or did so until its erasure. */
  first(author: string, idempotencyKey: string): StoredMessage | ErasedMessage | undefined | 'damaged';
  /**
   * The ids of a message and of its hidden copies. After a takeover, readers can see any of these copies for a while.
   */
  copiesOf(id: string): readonly string[] | 'damaged';
}

/** What one round does with the waiting requests. */
export interface Round {
  /** The requests whose conditions are true, and their messages in the same order. */
  readonly winners: ConditionalPublish[];
  readonly messages: EntryDraft[];
  /** The requests that store nothing. */
  readonly decided: Decided[];
  /** The requests among `decided` that no later attempt may store. Their refusals are written with the plan. */
  readonly refused: RefusedCall[];
  /** The clock value that the winners' messages have to exceed, or they would not be the newest of their keys. */
  floor: bigint;
}

/**
 * Decides requests in their order. `deferred` are the requests that depend on a winner, or that do not fit into the
 * plan.
 */
export function decide(
  requests: readonly ConditionalPublish[],
  keys: KeyReader,
  refusals: Refusals,
  wallMs: number,
): { readonly round: Round; readonly deferred: ConditionalPublish[] } {
  const round: Round = { winners: [], messages: [], decided: [], refused: [], floor: 0n };
  const deferred: ConditionalPublish[] = [];
  const taken = new Set<string>();
  let bytes = 0;
  for (const request of requests) {
    const { ticket, group, key, author, idempotencyKey } = request;
    const names = [JSON.stringify(['key', group, key]), JSON.stringify(['retry', author, idempotencyKey])];
    const outcome = names.some((name) => taken.has(name)) ? undefined : judge(request, keys, refusals, wallMs);
    if (outcome !== undefined && 'kind' in outcome) {
      round.decided.push({ ticket, verdict: outcome });
      // A refusal is written again for a repeated attempt too: the first record may not have reached a majority, or may
      // expire too soon.
      if (outcome.kind === 'changed' || outcome.kind === 'changed-before') round.refused.push(callOf(request));
    } else if (outcome === undefined || bytes + estimatedBytes(outcome.message) > maxPlannedBytes)
      deferred.push(request);
    else {
      bytes += estimatedBytes(outcome.message);
      for (const name of names) taken.add(name);
      round.winners.push(request);
      round.messages.push(outcome.message);
      if (outcome.floor > round.floor) round.floor = outcome.floor;
    }
  }
  return { round, deferred };
}

/**
 * Returns the verdict of a winner whose message has been appended. Call it as late as possible: another node may have
 * stored a message with its idempotency key at the same time, which then hides this message.
 */
export function verdictOfWinner(winner: ConditionalPublish, keys: KeyReader): Decided {
  const { ticket, author, idempotencyKey } = winner;
  const message = keys.first(author, idempotencyKey);
  if (typeof message !== 'object') return { ticket, verdict: { kind: 'unreadable' } };
  return { ticket, verdict: isFor(winner, message) ? { kind: 'stored', message } : { kind: 'reused' } };
}

function isFor({ group, key }: ConditionalPublish, message: StoredMessage | ErasedMessage): boolean {
  return message.entry.topic === group && ('hadKey' in message ? message.hadKey(key) : message.entry.key === key);
}

function callOf({ author, idempotencyKey, group, key, newest }: ConditionalPublish): RefusedCall {
  return refusedCall(author, [idempotencyKey, group, key, newest]);
}

/** Whether the newest message of a key is not the message that a condition expects. */
function differs(expected: string | null, newest: StoredMessage | undefined, keys: KeyReader): boolean | 'damaged' {
  if (newest === undefined) return expected !== null;
  if (expected === null) return newest.entry.body?.length !== 0;
  if (expected === newest.id) return false;
  const copies = keys.copiesOf(newest.id);
  return copies === 'damaged' ? copies : !copies.includes(expected);
}

function judge(
  request: ConditionalPublish,
  keys: KeyReader,
  refusals: Refusals,
  wallMs: number,
): Verdict | { readonly message: EntryDraft; readonly floor: bigint } {
  // This check comes first, because the message of an earlier attempt has made the condition false, or would be stored
  // twice.
  const first = keys.first(request.author, request.idempotencyKey);
  if (first === 'damaged') return { kind: 'unreadable' };
  if (first !== undefined && !isFor(request, first)) return { kind: 'reused' };
  if (first !== undefined) return { kind: 'repeated', message: first };
  const { draft } = request;
  if (draft === undefined) return { kind: 'unacceptable' };
  const newest = keys.newest(request.group, request.key);
  if (newest === 'damaged') return { kind: 'unreadable' };
  const hasChanged = differs(request.newest, newest, keys);
  if (hasChanged === 'damaged') return { kind: 'unreadable' };
  const call = callOf(request);
  if (hasChanged || refusals.has(call)) {
    if (!refusals.hasCapacityFor(call)) return { kind: 'too-many-refusals' };
    return { kind: hasChanged ? 'changed' : 'changed-before' };
  }
  const floor = newest?.entry.hlc ?? 0n;
  if (hlcMs(floor) > wallMs + maxForwardMs) return { kind: 'ahead' };
  const version = String(versionOf(newest?.entry.headers ?? {}) + 1);
  return { message: { ...draft, headers: { ...draft.headers, [versionHeader]: version } }, floor };
}
