import { bytesOf, encodingHeader, readBlob, toBase64 } from './binary-body.ts';
import { isBlob, jsonText, kindOf } from './json-text.ts';

/** A message as readers get it. */
export interface Message<Body = unknown> {
  /** SHA-256 of the message: the same at every node. */
  readonly id: string;
  readonly topic: string;
  /** The principal that published it. */
  readonly author: string;
  /** The published value: parsed if its content type is JSON, text otherwise. */
  readonly body: Body;
  /** Only if bytes were published. `body` then has them in base64. */
  readonly bytes?: Uint8Array<ArrayBuffer>;
  readonly contentType: string;
  readonly headers: Readonly<Record<string, string>>;
  /** What the message is about, if its author said so. */
  readonly key: string | undefined;
  /** Whether it has a key and an empty body. The key is then no longer part of the topic's state. */
  readonly endsKey: boolean;
  readonly createdAt: Date;
  /** Only with `encryption`, if the message could not be decrypted: a `DecryptionFailed`. `body` is then undefined. */
  readonly error?: Error | undefined;
  /** Only for a message that `encryption` applies to: the message as the cluster has it, and as its proof shows it. */
  readonly sealed?: Message | undefined;
}

export interface PublishOptions {
  /**
   * What the message is about, such as the id of an order. At most 256 bytes of UTF-8. The newest message of a key is
   * its state; publish empty text to end it.
   */
  readonly key?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * When absent: `text/plain; charset=utf-8` for text, the type of a `Blob`, `application/octet-stream` for other
   * bytes, or `application/json`.
   */
  readonly contentType?: string;
  /** Makes retries safe. Default: a random key. To retry after a restart, pass a key that you have stored. */
  readonly idempotencyKey?: string;
  /** When work queues deliver the message. Subscriptions show it immediately. */
  readonly deliverAt?: Date;
  /** Like `deliverAt`, but as a delay in milliseconds from now. */
  readonly delayMs?: number;
  /** Work queues deliver the message at the times of this cron expression, instead of once. */
  readonly cron?: string;
  /** The time zone of `cron`, such as `Europe/Berlin`. Default: UTC. */
  readonly timezone?: string;
  /** Work queues deliver urgent messages first. Default: `normal`. */
  readonly priority?: 'high' | 'normal' | 'low';
}

/** A message in the form in which it is sent, and stored in an outbox. */
export interface Draft extends Omit<PublishOptions, 'deliverAt' | 'delayMs' | 'cron' | 'timezone' | 'priority'> {
  readonly topic: string;
  /** Text; bytes are sent in base64, and other values as JSON. */
  readonly body: string;
  readonly idempotencyKey: string;
}

/** A message that waits in an outbox. */
export interface UnsentMessage<Body = unknown>
  extends Pick<Message<Body>, 'topic' | 'body' | 'bytes' | 'contentType' | 'headers' | 'key' | 'endsKey'> {
  readonly idempotencyKey: string;
}

const json = 'application/json';
const jsonTypes = /^application\/([\w.-]+\+)?json\b/i;
const octetStream = 'application/octet-stream';
const optionNames = Object.keys({
  key: true,
  headers: true,
  contentType: true,
  idempotencyKey: true,
  deliverAt: true,
  delayMs: true,
  cron: true,
  timezone: true,
  priority: true,
} satisfies Record<keyof PublishOptions, true>);

export function isJsonType(contentType: string): boolean {
  return jsonTypes.test(contentType);
}

/** Like `draftOf`, also for a `Blob` and with encryption, which are asynchronous. */
export async function readDraft(
  topic: string,
  body: unknown,
  options: PublishOptions,
  sealing?: { seal(draft: Draft): Promise<Draft> },
): Promise<Draft> {
  const draft = isBlob(body)
    ? {
        ...draftOf(topic, new Uint8Array(), {
          ...options,
          contentType: options.contentType ?? (body.type || octetStream),
        }),
        body: toBase64(new Uint8Array(await readBlob(body))),
      }
    : draftOf(topic, body, options);
  return sealing?.seal(draft) ?? draft;
}

/** Throws `TypeError` for options and bodies that cannot be sent. */
export function draftOf(topic: string, body: unknown, given: PublishOptions): Draft {
  const options = withoutAbsent<PublishOptions>(given);
  const { deliverAt, delayMs, cron, timezone, priority, ...rest } = options;
  requireKnown(options);
  requireTimes(options);
  const delivery = withoutAbsent<Record<string, string>>({
    'grapevine-deliver-at': deliverAt?.toISOString(),
    'grapevine-delay-ms': delayMs === undefined ? undefined : String(Math.max(0, Math.ceil(delayMs))),
    'grapevine-cron': cron,
    'grapevine-timezone': timezone,
    'grapevine-priority': priority,
  });
  // The headers are copied, because the application can change its object before the draft is sent. Servers refuse
  // headers that are not an object.
  const hasHeaders = kindOf(options.headers) === 'Object' || Object.keys(delivery).length > 0;
  const headers = hasHeaders ? { headers: { ...options.headers, ...delivery } } : {};
  const draft = { ...rest, ...headers, topic, idempotencyKey: options.idempotencyKey ?? randomKey() };
  if (typeof body === 'string') return { ...draft, body };
  if (!isBytes(body, options)) return { contentType: json, ...draft, body: jsonText(body) };
  const encoding = { headers: { ...draft.headers, [encodingHeader]: 'base64' } };
  return { contentType: octetStream, ...draft, ...encoding, body: toBase64(body) };
}

/** Programs without types also pass null for an absent option. */
export function withoutAbsent<Members>(all: { readonly [Name in keyof Members]: Members[Name] | undefined }): Members {
  return Object.fromEntries(
    Object.entries(all).filter(([, value]) => value !== undefined && value !== null),
  ) as Members;
}

/**
 * A `Buffer` has `toJSON`, and programs rely on that method. So a `Buffer` is treated as bytes only if the content type
 * is not JSON.
 */
function isBytes(body: unknown, { contentType = json }: PublishOptions): body is Uint8Array {
  return kindOf(body) === 'Uint8Array' && !('toJSON' in (body as Uint8Array) && jsonTypes.test(contentType));
}

/** The server would reject a misspelt option too, but with a long error, and for an outbox only much later. */
function requireKnown(options: PublishOptions): void {
  const name = Object.keys(options).find((one) => !optionNames.includes(one));
  if (name !== undefined) throw new TypeError(`Found the unknown option ${name}; expected ${optionNames.join(', ')}.`);
}

/** Programs without types often pass times as strings. */
function requireTimes({ deliverAt, delayMs }: PublishOptions): void {
  if (deliverAt !== undefined && (kindOf(deliverAt) !== 'Date' || Number.isNaN(deliverAt.getTime()))) {
    throw new TypeError(`Expected a valid Date as deliverAt, found ${deliverAt} (${kindOf(deliverAt)}).`);
  }
  if (delayMs !== undefined && Number.isNaN(Number(delayMs))) {
    throw new TypeError(`Expected a number of milliseconds as delayMs, found ${delayMs} (${kindOf(delayMs)}).`);
  }
}

/** A message as the APIs return it. */
export interface MessageData
  extends Omit<Message<string>, 'bytes' | 'headers' | 'key' | 'endsKey' | 'createdAt' | 'error' | 'sealed'> {
  readonly headers: Message['headers'] | null;
  /** Without a key, GraphQL sends null, and the API for services empty text. */
  readonly key: string | null;
  /** An ISO 8601 time. */
  readonly createdAt: string;
}

/** The GraphQL selection that returns `MessageData`. */
export const messageFields = Object.keys({
  id: true,
  topic: true,
  author: true,
  createdAt: true,
  contentType: true,
  key: true,
  headers: true,
  body: true,
} satisfies Record<keyof MessageData, true>).join(' ');

export function messageFrom<Body>(data: MessageData): Message<Body> {
  // Copying `data` as a whole would take several times as long.
  const { id, topic, author, body, contentType, headers, key, createdAt } = data;
  const bytes = bytesOf(body, headers ?? {});
  const message = {
    id,
    topic,
    author,
    body: (bytes === undefined ? parsedBody(body, contentType) : body) as Body,
    contentType,
    headers: headers ?? {},
    key: key || undefined,
    endsKey: Boolean(key) && body === '',
    createdAt: new Date(createdAt),
  };
  return bytes === undefined ? message : { ...message, bytes };
}

/** A draft as readers will get it, without what a node adds. */
export function unsentFrom<Body>(draft: Draft): UnsentMessage<Body> {
  const { topic, body, contentType = 'text/plain; charset=utf-8', headers = {}, key, idempotencyKey } = draft;
  const bytes = bytesOf(body, headers);
  const content = bytes === undefined ? { body: parsedBody(body, contentType) as Body } : { body: body as Body, bytes };
  return { topic, ...content, contentType, headers, key, endsKey: Boolean(key) && body === '', idempotencyKey };
}

/** Invalid JSON is returned as text, so that the reader can still see what was published. */
function parsedBody(body: string, contentType: string): unknown {
  if (!jsonTypes.test(contentType)) return body;
  try {
    return JSON.parse(body);
  } catch {
    return body;
  }
}

/**
 * At least 122 random bits, in hex. React Native has no `crypto` by itself: there, `Math.random` has to do for telling
 * messages apart.
 */
export function randomKey(): string {
  // `randomUUID` is ten times as fast as the code below, but is missing on pages that were not loaded over HTTPS.
  if (globalThis.crypto?.randomUUID !== undefined) return crypto.randomUUID().replaceAll('-', '');
  const bytes = new Uint8Array(16);
  const random = globalThis.crypto?.getRandomValues(bytes) ?? bytes.map(() => Math.random() * 256);
  return Array.from(random, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
