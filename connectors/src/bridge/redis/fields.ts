import { isUtf8 } from 'node:buffer';
import type { SourceMessage } from '../incoming/source.ts';

/** The field of an entry that contains the body of a message. The other fields are the message's headers. */
export const bodyField = 'body';
/**
 * Bytes of the longest entry that is converted. Far more than a message can have; the longest entries of Redis do not
 * fit in a string.
 */
const maxEntryBytes = 64 * 1024 * 1024;

type Field = readonly [name: Buffer, value: Buffer];

/**
 * Returns the headers and the body of an entry, whose names and values alternate. The body is JSON with all fields if
 * the entry has no body, or if headers cannot hold the other fields.
 */
export function contentOf(parts: readonly Buffer[]): Pick<SourceMessage, 'headers' | 'body' | 'defect'> {
  const bytes = parts.reduce((sum, { length }) => sum + length, 0);
  if (bytes > maxEntryBytes) return { headers: {}, body: Buffer.alloc(0), defect: `The entry has ${bytes} bytes.` };
  const fields = parts.flatMap((name, i): Field[] => (i % 2 === 0 ? [[name, parts[i + 1] ?? Buffer.alloc(0)]] : []));
  const isBody = ([name]: Field): boolean => String(name) === bodyField;
  const body = fields.find(isBody);
  const others = fields.filter((field) => field !== body);
  const headers = new Map(others.map(([name, value]) => [String(name).toLowerCase(), String(value)]));
  const areHeaders =
    headers.size === others.length && !others.some(isBody) && others.flat().every((part) => isUtf8(part));
  if (body !== undefined && areHeaders) return { headers: Object.fromEntries(headers), body: body[1] };
  return { headers: { 'content-type': 'application/json' }, body: Buffer.from(jsonOf(fields)) };
}

/** A repeated field becomes a list. JSON cannot contain bytes that are not text, so they are in base64. */
function jsonOf(fields: readonly Field[]): string {
  const byName = Map.groupBy(fields, ([name]) => (isUtf8(name) ? String(name) : `base64:${name.toString('base64')}`));
  const members = Array.from(byName, ([name, group]) => {
    const values = group.map(([, value]) => (isUtf8(value) ? String(value) : { base64: value.toString('base64') }));
    return [name, values.length === 1 ? values[0] : values];
  });
  return JSON.stringify(Object.fromEntries(members));
}
