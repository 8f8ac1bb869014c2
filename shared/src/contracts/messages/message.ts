/** The fields of a message. The APIs derive their forms from these schemas, or are checked against `EveryField`. */
import { z } from 'zod';
import { entryLimits, headerName } from '../../log/entry.ts';
import { expected } from '../input/expected.ts';
import { fieldText } from '../input/field-text.ts';
import { hashSchema, hlcSchema, originSchema, sizeSchema } from '../input/identifiers.ts';
import { defaultContentType, mediaTypeSchema } from './media-type.ts';
import { topicNameSchema } from './topic-name.ts';

const wellFormed = (text: string): boolean => text.isWellFormed();
/** Text without lone surrogates, which UTF-8 would replace by another character. */
const textSchema = z.string().refine(wellFormed, 'expected well-formed Unicode, found a lone surrogate');

const { headers: maxHeaders, headerValue: maxHeaderValue } = entryLimits;

// Limits the number before the schema checks each header: the schema reports every invalid one, and hundreds of
// thousands overflow its stack.
export const fewHeaders = z.custom<Record<string, unknown>>(
  (value) =>
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    // `z.record` silently drops this name.
    !Object.hasOwn(value, '__proto__') &&
    Object.keys(value).length <= maxHeaders,
  expected(`an object of at most ${maxHeaders} headers, none of them named __proto__`),
);

const headersSchema = fewHeaders
  .pipe(z.record(z.string().regex(headerName, expected('a lower-case header name')), fieldText(0, maxHeaderValue)))
  .meta({
    type: 'object',
    maxProperties: maxHeaders,
    additionalProperties: {
      type: 'string',
      maxLength: maxHeaderValue,
      description: `At most ${maxHeaderValue} bytes of UTF-8.`,
    },
  });

/** What publishers set and all readers see, with the rules for new messages. */
const content = {
  topic: topicNameSchema,
  body: textSchema,
  contentType: mediaTypeSchema.default(defaultContentType),
  key: fieldText(1, entryLimits.key).optional(),
  headers: headersSchema.default({}),
};

/** The content of stored messages, which may be older than the rules. A new field has to be optional here. */
const storedContent = {
  topic: z.string(),
  contentType: z.string(),
  headers: z.record(z.string(), z.string()),
  key: z.string().nullable(),
  body: z.string(),
} satisfies Record<keyof typeof content, z.ZodType>;

/** A message as clients publish it. Every valid draft within the limit for bodies can be encoded as an entry. */
export const draftSchema = z.strictObject({
  ...content,
  idempotencyKey: fieldText(1, entryLimits.idempotencyKey).optional(),
});
export type Draft = z.infer<typeof draftSchema>;
export type DraftInput = z.input<typeof draftSchema>;

/** A message as nodes return it: its content, and what the node that accepted it has added. */
export const messageSchema = z.object({
  id: hashSchema,
  origin: originSchema,
  seq: sizeSchema,
  hlc: hlcSchema,
  author: z.string(),
  ...storedContent,
});
export type Message = z.infer<typeof messageSchema>;

/** The fields that every public API returns under these names. The APIs show `hlc` as a time. */
export type PublicMessage = Omit<Message, 'hlc'>;
