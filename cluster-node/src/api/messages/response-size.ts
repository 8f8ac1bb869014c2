import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';

/**
 * Returns how many of the messages, counted from the first message, fit into one response to this caller: at least one.
 */
export function countThatFits(identity: Identity, messages: readonly (Message | null)[]): number {
  if (!isEndUser(identity)) return messages.length;
  // Usual pages fit whatever their characters are, and need not be serialized to find that out.
  const mostBytes = messages.reduce((sum, message) => sum + mostBytesOf(message), 0);
  if (mostBytes <= limits.endUserPageBytes) return messages.length;
  let bytes = 0;
  for (const [index, message] of messages.entries()) {
    bytes += Buffer.byteLength(JSON.stringify(message));
    if (bytes > limits.endUserPageBytes) return Math.max(1, index);
  }
  return messages.length;
}

/** JSON needs at most six bytes for a character, and 32 for a number or the punctuation of a value. */
function mostBytesOf(value: unknown): number {
  let bytes = 32;
  if (typeof value === 'string') return bytes + 6 * value.length;
  if (typeof value !== 'object') return bytes;
  for (const name in value) bytes += 6 * name.length + mostBytesOf((value as Record<string, unknown>)[name]);
  return bytes;
}
