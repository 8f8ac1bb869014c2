/** Tokens, cursors, topics and filters, which every API passes to the same functions. */
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { parseSelection } from '@grapevine/shared/contracts/messages/selection.ts';
import { requireCursor, requireToken } from '@grapevine/shared/contracts/positions/client-positions.ts';
import { encodeToken, joinTokens } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { encodeCursor, readingPlace } from '@grapevine/shared/contracts/positions/cursor.ts';
import { encodeWatermarks, maxWatermarks } from '@grapevine/shared/contracts/positions/watermarks.ts';
import { attempt, listOf } from './attempt.ts';
import type { WorstInput } from './worst-input.ts';

function input<Value>(
  what: string,
  size: number,
  build: (size: number) => Value,
  use: (value: Value) => unknown,
): WorstInput {
  const prepare = (count: number) => {
    const value = build(count);
    return () => attempt(() => use(value));
  };
  return { what, size, prepare };
}

const hex = (digits: number, number: number): string => number.toString(16).padStart(digits, '0');
const tokenOf = (origins: number): string => encodeToken(new Map(listOf(origins, (i) => [hex(32, i), 1])));

function cursorOf(logs: number): string {
  const clocks = new Map(listOf(logs, (i) => [hex(12, i), BigInt(i + 1)]));
  const position = encodeCursor({ hlc: hex(16, 1), origin: hex(32, 1), seq: 1 });
  return position + encodeWatermarks({ clocks, others: 0n, detached: true });
}

/** As many as an end user may send in one request. */
const maxValues = 20_000;
const namesOf = (count: number): string[] => listOf(count, (i) => `t${i}*`);
const headersOf = (count: number) => Object.fromEntries(listOf(count, (i) => [`K${i}`, i]));

export const readParameters: readonly WorstInput[] = [
  input('a token with invented origins', limits.tokenOrigins, tokenOf, (token) =>
    joinTokens(tokenOf(1), requireToken('since', token)),
  ),
  input('a token as a cursor', limits.tokenOrigins, tokenOf, (token) => requireCursor('after', token)),
  input('a cursor with invented logs', maxWatermarks, cursorOf, readingPlace),
  input('a cursor as a token', maxWatermarks, cursorOf, (cursor) => requireToken('since', cursor)),
  input('many patterns', maxValues, namesOf, parseSelection),
  input('a long pattern', 1_000_000, (count) => [`${'a/'.repeat(count)}*`], parseSelection),
  input('a filter with many invalid headers', maxValues, headersOf, (headers) => parseSelection(['a'], { headers })),
  input('a filter with many members', maxValues, headersOf, (filter) => parseSelection(['a'], filter)),
];
