/** Decodes what an auditor trusts. */
import { z } from 'zod';
import { maxAuditedNodes, nodeKeySchema } from '../../contracts/cluster/audit.ts';
import { nodeNameSchema } from '../../contracts/cluster/repair.ts';
import { safeParse } from '../../contracts/input/safe-parse.ts';
import { signedHeadSchema } from '../../contracts/node-api.ts';
import type { AuditState, PinnedKey } from './report.ts';

/** The state or the keys that an audit was given do not come from a report. */
export class AuditStateError extends Error {
  override readonly name = 'AuditStateError';
}

const keysSchema = z
  .array(nodeKeySchema.extend({ unsigned: z.boolean().optional() }))
  // Without keys, the next audit would trust any key.
  .min(1)
  .max(maxAuditedNodes)
  .refine((keys) => new Set(keys.map(({ name }) => name)).size === keys.length, 'expected each name once');

const stateSchema = z.object({
  version: z.literal(1),
  logs: z.array(
    z.object({ head: signedHeadSchema, nodes: z.array(nodeNameSchema), missingSinceMs: z.number().optional() }),
  ),
  keys: keysSchema.optional(),
});

/** Throws `AuditStateError`. */
export function decodeState(state: unknown): AuditState {
  return decode(stateSchema, state, 'the state of an audit');
}

/** Throws `AuditStateError`. */
export function decodeKeys(keys: unknown): readonly PinnedKey[] {
  return decode(keysSchema, keys, 'a list of nodes with name and origin');
}

function decode<T>(schema: z.ZodType<T>, value: unknown, what: string): T {
  const { data, error } = safeParse(schema, value);
  if (error === undefined) return data;
  throw new AuditStateError(`Expected ${what}.\n${z.prettifyError(error)}`);
}
