import { Buffer } from 'node:buffer';
import { fromBase64Url } from '../../encoding/base64url.ts';
import { GrapevineError } from '../../errors/grapevine-error.ts';
import { hlcToHex } from '../../log/hlc.ts';
import type { MessagesResponse } from '../node-api.ts';
import { decodeWatermarks, maxWatermarksLength } from './watermarks.ts';

/** A position in topic order. Every node sorts messages by hybrid clock, then origin, then sequence number. */
export interface TopicPosition {
  /** 16 hexadecimal digits. */
  readonly hlc: string;
  /** 32 hexadecimal digits. */
  readonly origin: string;
  readonly seq: number;
}

const shape = /^([0-9a-f]{16})([0-9a-f]{32})([0-9a-f]{12})$/;

/**
 * Reused for every cursor: a page has one cursor per message, and allocating an array each time takes three times as
 * long.
 */
const bytes = Buffer.alloc(30);

/** Characters of the position at the start of a cursor. Watermarks may follow. */
const positionLength = 40;
/** Longest cursor in characters. */
export const maxCursorLength = positionLength + maxWatermarksLength;

/**
 * Returns the opaque cursor of a position: fixed-width fields in base64url, so that every node returns the same cursor.
 */
export function encodeCursor({ hlc, origin, seq }: TopicPosition): string {
  bytes.write(hlc + origin, 'hex');
  bytes.writeUIntBE(seq, 24, 6);
  return bytes.toString('base64url');
}

/** Decodes a position. Throws `INVALID_CURSOR` for anything that `encodeCursor` does not return. */
export function decodeCursor(cursor: string): TopicPosition {
  const match = shape.exec(fromBase64Url(cursor)?.toHex() ?? '');
  const [, hlc, origin, seq] = match ?? [];
  if (hlc === undefined || origin === undefined || seq === undefined) throw notACursor();
  return { hlc, origin, seq: Number.parseInt(seq, 16) };
}

/** Splits a cursor into the texts of its position and its watermarks, which are empty if the cursor has none. */
export function splitCursor(cursor: string): { readonly position: string; readonly watermarks: string } {
  return { position: cursor.slice(0, positionLength), watermarks: cursor.slice(positionLength) };
}

/**
 * Returns the position and the watermarks with which to request the next page. All messages after the returned position
 * are unread: with `Watermarks.detached`, the position is moved past the highest clock value that was read. Throws
 * `INVALID_CURSOR` for invalid watermarks.
 */
export function readingPlace(cursor: string): { readonly position: string; readonly watermarks: string } {
  const parts = splitCursor(cursor);
  if (parts.watermarks === '') return parts;
  const decoded = decodeWatermarks(parts.watermarks);
  if (decoded === undefined) throw notACursor();
  if (!decoded.detached) return parts;
  const furthest = [...decoded.clocks.values()].reduce((a, b) => (a > b ? a : b), decoded.others);
  return { ...parts, position: encodeCursor({ hlc: hlcToHex(furthest), origin: 'f'.repeat(32), seq: 2 ** 48 - 1 }) };
}

/** Throws `INVALID_CURSOR` unless `cursor` is a valid position with optional watermarks. */
export function checkCursor(cursor: string): void {
  const { position, watermarks } = splitCursor(cursor);
  decodeCursor(position);
  if (watermarks !== '' && decodeWatermarks(watermarks) === undefined) throw notACursor();
}

/** Returns the cursor of `message`, which is at `index` of a page. */
export function messageCursor(
  { watermarks = '', lateCursors = [] }: Pick<MessagesResponse, 'watermarks' | 'lateCursors'>,
  message: TopicPosition,
  index: number,
): string {
  return lateCursors[index] ?? encodeCursor(message) + watermarks;
}

export function notACursor(): GrapevineError {
  return new GrapevineError('INVALID_CURSOR', 'Expected a cursor exactly as it was received.');
}
