import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';

/** Returns how many of the messages, from the first one on, fit into one response to this caller: at least one. */
export function countThatFits(identity: Identity, messages: readonly (Message | null)[]): number {
  if (!isEndUser(identity)) return messages.length;
  let bytes = 0;
  for (const [index, message] of messages.entries()) {
    // JSON needs up to six bytes for one of a body.
    bytes += Buffer.byteLength(JSON.stringify(message));
    if (bytes > limits.endUserPageBytes) return Math.max(1, index);
  }
  return messages.length;
}
