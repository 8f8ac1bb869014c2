/** The fields of a message. The APIs derive their forms from these schemas, or are checked against `EveryField`. */
import { z } from 'zod';
import { entryLimits, headerName } from '../../log/entry.ts';
import { expected } from '../input/expected.ts';
import { fieldText } from '../input/field-text.ts';
import { hashPattern, hlcPattern, originPattern } from '../input/identifiers.ts';
import { defaultContentType, mediaTypeSchema } from './media-type.ts';
import { topicNameSchema } from './topic-name.ts';

const wellFormed = (text: string): boolean => text.isWellFormed();
/** Text without lone surrogates, which UTF-8 would replace by another character. */
const textSchema = z.string().refine(wellFormed, 'expected well-formed Unicode, found a lone surrogate');

const { headers: maxHeaders, headerValue: maxHeaderValue } = entryLimits;

// Limits the number of headers before the schema checks each header: the schema reports every invalid header, and
// hundreds of thousands overflow its stack.
export const fewHeaders = z.custom<Record<string, unknown>>(
  (value) =>
    isObject(value) &&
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

/** A message as clients publish it. Every valid draft within the limit for bodies can be encoded as an entry. */
export const draftSchema = z.strictObject({
  ...content,
  idempotencyKey: fieldText(1, entryLimits.idempotencyKey).optional(),
});
export type Draft = z.infer<typeof draftSchema>;
export type DraftInput = z.input<typeof draftSchema>;

/**
 * A message as nodes return it: its content, and what the node that accepted it has added. A stored message may be
 * older than the rules for new messages, so a new field has to allow `undefined`.
 */
export interface Message extends Record<keyof typeof content, unknown> {
  id: string;
  origin: string;
  seq: number;
  hlc: string;
  author: string;
  topic: string;
  contentType: string;
  headers: Record<string, string>;
  key: string | null;
  body: string;
}

const isText = (value: unknown): value is string => typeof value === 'string';
const matches = (pattern: RegExp) => (value: unknown) => isText(value) && pattern.test(value);

const storedFields = Object.entries({
  id: matches(hashPattern),
  origin: matches(originPattern),
  seq: (value) => Number.isSafeInteger(value) && Number(value) >= 0,
  hlc: matches(hlcPattern),
  author: isText,
  topic: isText,
  contentType: isText,
  headers: (value) => isObject(value) && Object.values(value).every(isText),
  key: (value) => value === null || isText(value),
  body: isText,
} satisfies Record<keyof Message, (value: unknown) => boolean>).map(([name, isValid]) => ({ name, isValid }));

function firstInvalidField(message: unknown): string | undefined {
  return storedFields.find(({ name, isValid }) => !isObject(message) || !isValid(message[name]))?.name;
}

/**
 * Checks a message without copying it. `z.object` would copy each message, which takes a sixth of a BFF's CPU time on a
 * page.
 */
export const messageSchema = z.custom<Message>((value) => firstInvalidField(value) === undefined, {
  error: ({ input }) => `expected a message with a valid ${firstInvalidField(input)}`,
});

/** The fields that every public API returns under these names. The APIs show `hlc` as a time. */
export type PublicMessage = Omit<Message, 'hlc'>;

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
