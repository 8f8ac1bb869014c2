import { encodingHeader } from '@grapevine/client/binary-body.ts';
import type { Job } from '@grapevine/client/connect.ts';
import type { EveryField } from '@grapevine/shared/contracts/input/every-field.ts';
import type { Draft } from '@grapevine/shared/contracts/messages/message.ts';
import {
  deadLetterHeaders,
  deadOriginHeader,
  groupHeader,
  jobAuthorHeader,
  jobKeyHeader,
  priorityHeader,
  runHeader,
  timeHeaders,
} from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { pathHeader } from './path.ts';

/** The headers in which a copy describes its original. */
export const copyHeaders = {
  id: 'grapevine-id',
  contentType: 'content-type',
  topic: 'grapevine-topic',
  author: 'grapevine-author',
  key: 'grapevine-key',
  /** NATS: the subject with which the copy was published. */
  subject: 'grapevine-subject',
  /** NATS: `digestOf` the original. */
  digest: 'grapevine-digest',
  /** NATS: `makerOf` the body. */
  maker: 'grapevine-body-by',
  /** JSON with what other systems cannot hold in a header. */
  others: 'grapevine-others',
} as const satisfies EveryField<Omit<Draft, 'body' | 'headers' | 'idempotencyKey'>>;

type Headers = Readonly<Record<string, string>>;

/** What `copyHeaders.others` contains. */
interface Others {
  readonly key?: string;
  readonly headers?: Headers;
}

const reserved: ReadonlySet<string> = new Set([...Object.values(copyHeaders), pathHeader]);
/** These headers say when and to whom queues deliver a message. */
const deliveryHeaders = [...timeHeaders, groupHeader, jobAuthorHeader, jobKeyHeader, runHeader];
/** Headers that are not copied: they apply only to the original, or the bridge replaces them. */
const dropped: ReadonlySet<string> = new Set([...deliveryHeaders, encodingHeader, pathHeader]);
/** All headers of work queues that end users may not set either. */
const jobHeaders: ReadonlySet<string> = new Set([
  ...deliveryHeaders,
  priorityHeader,
  ...Object.values(deadLetterHeaders),
  deadOriginHeader,
]);
/** Line ends would begin another header, and systems remove spaces around values. */
const isPlain = (value: string): boolean => value !== '' && value === value.trim() && !/[\r\n\0]/.test(value);

/**
 * Returns the headers with which another system stores a message. `path`: the locations that the message has passed.
 * `bodyName`: the name that the system needs for the body, if any.
 */
export function headersOfCopy(
  { id, topic, key, author, contentType, headers }: Job,
  path: readonly string[],
  bodyName?: string,
): Record<string, string> {
  const own = Object.entries(headers).filter(([name]) => !dropped.has(name));
  const isHeader = ([name, value]: readonly [string, string]): boolean =>
    isPlain(value) && !reserved.has(name) && name !== bodyName;
  const others: Others = {
    ...(key === undefined || isPlain(key) ? {} : { key }),
    ...(own.every(isHeader) ? {} : { headers: Object.fromEntries(own.filter((header) => !isHeader(header))) }),
  };
  return {
    ...Object.fromEntries(own.filter(isHeader)),
    [copyHeaders.id]: id,
    [copyHeaders.contentType]: contentType,
    [copyHeaders.topic]: topic,
    [pathHeader]: path.join(' '),
    ...(isPlain(author) ? { [copyHeaders.author]: author } : {}),
    ...(key !== undefined && isPlain(key) ? { [copyHeaders.key]: key } : {}),
    ...(Object.keys(others).length === 0 ? {} : { [copyHeaders.others]: JSON.stringify(others) }),
  };
}

/**
 * Returns the headers of a copy in another topic. Such a copy needs no headers for its key and content type, and stores
 * bytes like the original.
 */
export function headersInTopic({ id, topic, author, headers }: Job, path: readonly string[]): Headers {
  return {
    ...Object.fromEntries(Object.entries(headers).filter(([name]) => name === encodingHeader || !dropped.has(name))),
    [copyHeaders.id]: id,
    [copyHeaders.topic]: topic,
    [copyHeaders.author]: author,
    [pathHeader]: path.join(' '),
  };
}

/** The parts of a message that are in the headers of its copy. */
export interface CopiedParts {
  readonly contentType?: string;
  readonly key?: string;
  readonly headers: Headers;
}

/** The reverse of `headersOfCopy`. All these headers are optional, because other programs do not write them. */
export function partsInHeaders(copied: Headers): CopiedParts {
  const { [copyHeaders.contentType]: contentType, [copyHeaders.key]: plainKey } = copied;
  const others = othersIn(copied[copyHeaders.others]);
  const key = others.key ?? plainKey;
  const own = Object.entries(copied).filter(([name]) => !reserved.has(name));
  return {
    headers: { ...Object.fromEntries(own), ...others.headers },
    ...(contentType === undefined ? {} : { contentType }),
    ...(key === undefined ? {} : { key }),
  };
}

/** Removes the headers by which a producer could control jobs. */
export function withoutJobHeaders(headers: Headers): Headers {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !jobHeaders.has(name)));
}

/** Ignores a value that is not in the format that bridges write. */
function othersIn(text = '{}'): Others {
  try {
    const { key, headers } = Object(JSON.parse(text)) as Others;
    const texts = Object.entries(typeof headers === 'object' ? { ...headers } : {}).filter(
      ([, value]) => typeof value === 'string',
    );
    return { ...(typeof key === 'string' ? { key } : {}), headers: Object.fromEntries(texts) };
  } catch {
    return {};
  }
}
