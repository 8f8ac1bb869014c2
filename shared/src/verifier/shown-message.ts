/** Compares a message as an API has shown it with the entry that its origin signed. */
import { isJsonType } from '../contracts/messages/json-type.ts';
import type { Entry } from '../log/entry.ts';
import { hlcMs, hlcToHex } from '../log/hlc.ts';

/** A message as the library, GraphQL or REST returns it, or some of its fields. All given fields are compared. */
export interface ShownMessage {
  readonly id?: string;
  readonly topic?: string;
  readonly author?: string;
  /** The text, or the value that the library has parsed from JSON. */
  readonly body?: unknown;
  readonly bytes?: Uint8Array | undefined;
  readonly contentType?: string;
  readonly headers?: Readonly<Record<string, string>> | null;
  readonly key?: string | null | undefined;
  readonly endsKey?: boolean;
  readonly createdAt?: Date | string;
  readonly origin?: string;
  readonly seq?: number;
  readonly hlc?: string;
}

/** Returns the names of the fields of `shown` that differ from the entry with this id. */
export function differingFields(shown: ShownMessage, id: string, entry: Entry): string[] {
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(entry.body);
  const headers = Object.entries(shown.headers ?? {});
  const isEqual: Record<keyof ShownMessage, boolean> = {
    id: shown.id === id,
    topic: shown.topic === entry.topic,
    author: shown.author === entry.author,
    body: hasBody(shown, text, entry),
    bytes: shown.bytes === undefined || hasBytes(shown.bytes, text),
    contentType: shown.contentType === entry.contentType,
    headers:
      headers.length === Object.keys(entry.headers).length &&
      headers.every(([name, value]) => entry.headers[name] === value),
    key: (shown.key || undefined) === entry.key,
    endsKey: shown.endsKey === (entry.key !== undefined && text === ''),
    createdAt: timeOf(shown) === hlcMs(entry.hlc),
    origin: shown.origin === entry.origin,
    seq: shown.seq === entry.seq,
    hlc: shown.hlc === hlcToHex(entry.hlc),
  };
  return Object.entries(isEqual).flatMap(([name, equal]) => (name in shown && !equal ? [name] : []));
}

/**
 * Whether the shown body equals the signed `text`. A string body is ambiguous: `5` can be the raw JSON of a number, or
 * the parsed value of `"5"`. The client library parses bodies, and only its messages have `endsKey`, so that field
 * tells the two cases apart.
 */
function hasBody({ body, bytes, endsKey }: ShownMessage, text: string, { contentType }: Entry): boolean {
  const isParsed = typeof body !== 'string' || endsKey !== undefined;
  if (!isParsed || bytes !== undefined || !isJsonType(contentType)) return body === text;
  try {
    return JSON.stringify(body, exactNumbers) === JSON.stringify(JSON.parse(text), exactNumbers);
  } catch {
    return body === text;
  }
}

/** `1e999` is parsed as infinity, which `JSON.stringify` writes as null. The prefixes keep texts and numbers apart. */
function exactNumbers(_name: string, value: unknown): unknown {
  return typeof value === 'number' || typeof value === 'string' ? `${typeof value} ${value}` : value;
}

function hasBytes(bytes: Uint8Array, base64: string): boolean {
  try {
    const signed = atob(base64);
    return signed.length === bytes.length && bytes.every((byte, i) => byte === signed.charCodeAt(i));
  } catch {
    return false;
  }
}

/** `Date` throws for an object that cannot be converted to text. */
function timeOf({ createdAt }: ShownMessage): number {
  try {
    return new Date(createdAt ?? Number.NaN).getTime();
  } catch {
    return Number.NaN;
  }
}
