import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { z } from 'zod';

const index = z.int().min(0);
const extensionsSchema = z.object({ message: index, messages: z.array(index).optional() });

/**
 * Returns the indexes of the messages that made a node refuse a whole publish; an empty list for other errors. The
 * other messages can be sent again.
 */
export function refusedMessages(error: unknown): readonly number[] {
  if (!(error instanceof GrapevineError)) return [];
  const named = extensionsSchema.safeParse(error.extensions).data;
  if (named === undefined) return [];
  return named.messages ?? [named.message];
}

/** Returns `error`, and the node's reasons for refusing other messages of the same publish. */
export function refusalsIn(error: GrapevineError): readonly GrapevineError[] {
  const others: readonly unknown[] = Array.isArray(error.cause) ? error.cause : [];
  return [error, ...others.filter((other) => other instanceof GrapevineError)];
}
