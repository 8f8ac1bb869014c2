/** A conditional publish stores a message only if the newest message of its key is still the message that was read. */
import { z } from 'zod';
import { entryLimits } from '../../log/entry.ts';
import { expected } from '../input/expected.ts';
import { hashSchema, sizeSchema, tokenSchema } from '../input/identifiers.ts';
import { draftSchema } from './message.ts';
import { publishResultSchema } from './publish.ts';

/**
 * Nodes add this header to the message of a conditional publish: the version of the message that it replaces, plus one.
 */
export const versionHeader = 'grapevine-version';

/** Returns 0 for a message that no conditional publish has stored. */
export function versionOf(headers: Readonly<Record<string, string>>): number {
  const text = headers[versionHeader] ?? '';
  return /^\d{1,15}$/.test(text) ? Number(text) : 0;
}

/** The condition: the id of the key's newest message, or null if the key has to be absent or ended. */
export const newestSchema = z.union([hashSchema, z.null()], expected('the id of a message, or null for none'));

const { key, idempotencyKey, headers } = draftSchema.shape;
const maxHeaders = entryLimits.headers - 1;

export const conditionalDraftSchema = draftSchema.extend({
  key: key.unwrap(),
  idempotencyKey: idempotencyKey.unwrap(),
  headers: headers.refine(
    (given) => Object.keys(given).length <= maxHeaders,
    `expected at most ${maxHeaders} headers, because ${versionHeader} is added`,
  ),
});
export type ConditionalDraft = z.infer<typeof conditionalDraftSchema>;

export const publishIfRequestSchema = z.strictObject({ message: conditionalDraftSchema, newest: newestSchema });

/**
 * The condition is decided by a node that has everything which `consistency` covers. The token travels as a header.
 */
export interface PublishIfOrder extends z.input<typeof publishIfRequestSchema> {
  readonly consistency?: string | undefined;
}

export const publishIfResponseSchema = z.object({
  result: publishResultSchema,
  /** The value of `versionHeader`. */
  version: sizeSchema,
  token: tokenSchema,
});
export type PublishIfResponse = z.infer<typeof publishIfResponseSchema>;
