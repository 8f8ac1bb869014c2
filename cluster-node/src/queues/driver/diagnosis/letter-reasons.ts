/** Counts the dead letters of a group by their reasons, and finds the counted letters again. */
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { decodeToken, encodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type {
  FoundLetters,
  LetterReason,
  LetterSearch,
  LetterSummary,
} from '@grapevine/shared/contracts/queues/diagnosis-api.ts';
import { deadLetterHeaders } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { unlessCorrupted } from '../../../store/corruption.ts';
import { idAt } from '../../../store/stored-log.ts';
import { compareMessages, type OrderPosition, type PostedMessage } from '../../../views/postings.ts';
import type { GroupState } from '../../core/groups/group-state.ts';
import { cursorOf, positionAtCursor } from '../backlog/position-cursor.ts';
import { unsettledMessages } from '../backlog/unsettled-messages.ts';
import type { DiagnosisParts } from './diagnosis-parts.ts';
import type { PacedReads } from './paced-reads.ts';
import { reasonPattern } from './reason-pattern.ts';

/**
 * The dead letters that a summary has counted: the letters that `vector` covers, up to `last` in topic order. The
 * position `last` alone would not do, because a letter from another node can arrive later and still come before `last`.
 */
interface LetterSnapshot {
  readonly vector: Vector;
  readonly last: OrderPosition;
}

/** Patterns that one summary counts, about 1 kB each. Letters with additional patterns count only towards the total. */
const maxCounted = 10_000;
/** Patterns in a response: as many as an operator reads. */
const maxReported = 20;

interface Range {
  readonly vector: Vector;
  readonly after?: OrderPosition | undefined;
  readonly last?: OrderPosition;
}

/** `state` is the state of the group that reads the dead letters. Corrupted letters are left out. */
export async function summarizeLetters(
  parts: DiagnosisParts,
  reads: PacedReads,
  state: GroupState,
): Promise<LetterSummary> {
  const vector = parts.views.vector();
  const reasons = new Map<string, LetterReason>();
  let count = 0;
  let isComplete = true;
  let last: OrderPosition | undefined;
  for await (const position of lettersIn(parts, state, { vector })) {
    isComplete = count < limits.summarizedLetters && (count === 0 || !reads.isLate);
    if (!isComplete) break;
    const headers = (await reads.read(position))?.headers;
    if (headers === undefined) continue;
    count++;
    last = position;
    const example = (headers[deadLetterHeaders.reason] ?? '').slice(0, limits.failureReason).toWellFormed();
    const pattern = reasonPattern(example);
    const known = reasons.get(pattern);
    if (known === undefined && reasons.size === maxCounted) continue;
    const lastMs = hlcMs(position.hlc);
    const newest = { lastMs, example, exampleJobId: headers[deadLetterHeaders.id] ?? null };
    reasons.set(pattern, { pattern, count: (known?.count ?? 0) + 1, firstMs: known?.firstMs ?? lastMs, ...newest });
  }
  return {
    count,
    isComplete,
    snapshot: last === undefined ? null : encodeSnapshot({ vector, last }),
    reasons: [...reasons.values()].sort((a, b) => b.count - a.count).slice(0, maxReported),
  };
}

/** Returns as many ids as one request can redrive. Throws `INVALID_CURSOR`. */
export async function findLetters(
  parts: DiagnosisParts,
  reads: PacedReads,
  state: GroupState,
  { snapshot, reason, after }: LetterSearch,
): Promise<FoundLetters> {
  const range = { ...decodeSnapshot(snapshot), after: after === undefined ? undefined : positionAtCursor(after) };
  const pattern = reason === undefined ? undefined : reasonPattern(reason);
  const ids: string[] = [];
  let previous: OrderPosition | undefined;
  for await (const position of lettersIn(parts, state, range)) {
    if (previous !== undefined && (ids.length === limits.leasedJobs || reads.isLate)) {
      return { ids, next: cursorOf(previous) };
    }
    previous = position;
    const headers = (await reads.read(position))?.headers;
    if (headers === undefined) continue;
    if (pattern !== undefined && reasonPattern(headers[deadLetterHeaders.reason] ?? '') !== pattern) continue;
    const id = unlessCorrupted(() => idAt(parts.store, position.origin, position.seq)?.toHex());
    if (id !== undefined) ids.push(id);
  }
  return { ids, next: null };
}

async function* lettersIn(
  { store, views }: DiagnosisParts,
  state: GroupState,
  { vector, after, last }: Range,
): AsyncGenerator<PostedMessage> {
  const sizes = views.expand(vector);
  for await (const position of unsettledMessages(store, state, after)) {
    if (last !== undefined && compareMessages(position, last) > 0) return;
    if (position.isSkipped !== true && position.seq < (sizes.get(position.origin) ?? 0)) yield position;
  }
}

/** The text begins with a letter, so that no command mistakes it for an option. */
function encodeSnapshot({ vector, last }: LetterSnapshot): string {
  return `s~${cursorOf(last)}~${encodeToken(vector)}`;
}

/** Throws `INVALID_CURSOR`. */
function decodeSnapshot(text: string): LetterSnapshot {
  const [, cursor = '', token = ''] = /^s~([^~]+)~([^~]+)$/.exec(text) ?? [];
  try {
    return { last: positionAtCursor(cursor), vector: decodeToken(token) };
  } catch {
    throw new GrapevineError('INVALID_CURSOR', 'snapshot: expected that of a summary, exactly as it was received.');
  }
}
