import type { EveryField } from '@grapevine/shared/contracts/input/every-field.ts';
import { hashSchema, originSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { defaultContentType } from '@grapevine/shared/contracts/messages/media-type.ts';
import type { Message, PublicMessage } from '@grapevine/shared/contracts/messages/message.ts';
import { hlcHexMs } from '@grapevine/shared/log/hlc.ts';
import { z } from 'zod';
import { size } from './responses.ts';

export const messageSchema = z.object({
  id: hashSchema,
  topic: z.string(),
  author: z.string(),
  /** Time at which the first node accepted the message: ISO 8601 in UTC with milliseconds. */
  at: z.iso.datetime(),
  body: z.string(),
  /** Default: `defaultContentType`. */
  contentType: z.string().optional(),
  key: z.string().optional(),
  /** Default: no headers. */
  headers: z.record(z.string(), z.string()).optional(),
  origin: originSchema,
  seq: size,
} satisfies EveryField<PublicMessage>);

export function messageView(message: Message): z.output<typeof messageSchema> {
  const { id, topic, author, hlc, body, contentType, key, headers, origin, seq } = message;
  return {
    id,
    topic,
    author,
    at: new Date(hlcHexMs(hlc)).toISOString(),
    body,
    contentType: contentType === defaultContentType ? undefined : contentType,
    key: key ?? undefined,
    headers: Object.keys(headers).length === 0 ? undefined : headers,
    origin,
    seq,
  } satisfies EveryField<PublicMessage>;
}

/** Returns the ETag of a message: its id, which is a hash of the content. */
export function messageETag(id: string): string {
  return `W/"${id}"`;
}
