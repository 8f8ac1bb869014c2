/** The rules of a group as JSON. Readers ignore names that they do not know, so a release can add optional rules. */
import { currentSettingsSchema } from '@grapevine/shared/contracts/queues/group-settings.ts';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { z } from 'zod';
import type { GroupRules } from './records.ts';

const rulesSchema = z.object({
  ...currentSettingsSchema.omit({ ordered: true, orderAcrossAuthors: true, keepResults: true, paused: true }).shape,
  isOrdered: z.boolean(),
  isOrderedAcrossAuthors: z.boolean().optional(),
  keepsResults: z.boolean().optional(),
  isPaused: z.boolean(),
} satisfies Record<keyof GroupRules, z.ZodType>);

/** Throws `DecodeError`. */
export function parseRules(json: string): GroupRules {
  try {
    return rulesSchema.parse(JSON.parse(json));
  } catch {
    throw new DecodeError('Expected the rules of a group as JSON.');
  }
}
