/** Parts of requests that several endpoints have. */

import { expected } from '@grapevine/shared/contracts/input/expected.ts';
import { wholeNumber } from '@grapevine/shared/contracts/input/whole-number.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { topicNameSchema } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { maxCursorLength } from '@grapevine/shared/contracts/positions/cursor.ts';
import { z } from 'zod';
import type { Parameter } from '../endpoint.ts';

export const cursorSchema = z.string().min(1).max(maxCursorLength);

export const limitSchema = wholeNumber(1, limits.pageSize)
  .default(limits.defaultPageSize)
  .describe(`Maximum number of items. Default: ${limits.defaultPageSize}.`);

/** The query parameters of lists that are sorted by name. */
export const namesQuerySchema = z.strictObject({
  limit: limitSchema,
  after: topicNameSchema.optional().describe('A topic name. The page starts after it, in byte order of the names.'),
});

/** A boolean in a query or a header, in any case: clients in Python write `True`. */
export const flagSchema = z
  .stringbool({ truthy: ['true'], falsy: ['false'], ...expected('true or false') })
  .meta({ type: 'boolean' });

export const writeQuerySchema = z.strictObject({
  acks: wholeNumber(1, limits.acks)
    .optional()
    .describe('Number of nodes that must have the message on disk before the response is sent. Default: 1.'),
  timeoutMs: wholeNumber(0, limits.waitMs)
    .optional()
    .describe('Longest time to wait for these nodes, in milliseconds. Default: 5,000.'),
});

export const publishQuerySchema = writeQuerySchema.extend({
  requireAcks: flagSchema
    .optional()
    .describe(
      'Whether it is an error (`TOO_FEW_COPIES`) if fewer than `acks` nodes have the message in time. Needs an idempotency key. Default: false.',
    ),
});

export const ifNoneMatch: Parameter = {
  name: 'If-None-Match',
  in: 'header',
  schema: z.string().optional(),
  description: 'The ETag of the content that the client already has.',
};
