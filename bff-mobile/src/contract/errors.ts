/** The members of errors, and the codes that several endpoints can return. */
import { problemSchema } from '@grapevine/shared/contracts/problem.ts';
import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { z } from 'zod';

const text = (description: string) => z.string().optional().describe(description);

/** A generated client sees only the members that are declared here. */
export const describedProblemSchema = problemSchema.extend({
  key: text('`KEY_CHANGED`: the key as it is stored.'),
  consistencyToken: text('`KEY_CHANGED`: send it as `Grapevine-Consistency` to read the newest message of the key.'),
  have: text('`NOT_YET`: a token for what the node has.'),
  pointer: text('`SCHEMA_MISMATCH`, `SCHEMA_INVALID`: a JSON Pointer to the fault in the body or the schema.'),
  place: text('`SCHEMA_INCOMPATIBLE`: where the schemas differ.'),
  reason: text('`SCHEMA_MISMATCH`, `SCHEMA_INCOMPATIBLE`: what is wrong there.'),
  schema: z.object({ pattern: z.string(), version: z.int() }).optional().describe('`SCHEMA_MISMATCH`: the schema.'),
  message: z.int().optional().describe('The index of the refused message in the request.'),
  messages: z.array(z.int()).optional().describe('The indexes of all messages that were refused for this reason.'),
  topic: text('The topic that is unavailable, while others may work.'),
  group: text('The group that is unavailable, while others may work.'),
  node: text('The node that is unavailable, while others may work.'),
});

/** Errors that every endpoint can return, including the gateway's errors. */
export const commonErrors: readonly ErrorCode[] = [
  'BAD_REQUEST',
  'INVALID_ARGUMENT',
  'UNAUTHENTICATED',
  'REVOKED',
  'FORBIDDEN',
  'UNKNOWN_CELL',
  'WRONG_CELL',
  'ADDRESS_REFUSED',
  'REQUEST_TIMEOUT',
  'HEADERS_TOO_LARGE',
  'RATE_LIMITED',
  'UPSTREAM_FAILED',
  'UNAVAILABLE',
  'INTERNAL_AUTH_FAILED',
  'OVERLOADED',
  'UPSTREAM_TIMEOUT',
];
export const readErrors: readonly ErrorCode[] = ['QUARANTINED', 'NOT_CACHED', 'ARCHIVE_UNAVAILABLE'];
export const bodyErrors: readonly ErrorCode[] = ['INVALID_JSON', 'PAYLOAD_TOO_LARGE', 'UNSUPPORTED_MEDIA_TYPE'];
export const publishErrors: readonly ErrorCode[] = [
  ...bodyErrors,
  'DISK_FULL',
  'DISK_FAILED',
  'OUTCOME_UNKNOWN',
  'QUEUE_FULL',
  'WRONG_DATE',
];
