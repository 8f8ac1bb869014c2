import { problemOf } from '@grapevine/shared/contracts/problem.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/**
 * Applies a rule to each message of a publish, and throws the first refusal with the other refusals in its extension
 * `others`. If a sender learnt of only one refusal per request, it would send the remaining messages again for each
 * refusal.
 */
export function mapMessages<Message, Result>(
  messages: readonly Message[],
  rule: (message: Message, index: number) => Result,
): Result[] {
  const results: Result[] = [];
  const refusals: GrapevineError[] = [];
  for (const [index, message] of messages.entries()) {
    try {
      results.push(rule(message, index));
    } catch (error) {
      // After a failure of this node, the sender has to try another node with all messages, to keep their order.
      if (!(error instanceof GrapevineError && error.status < 500 && 'message' in error.extensions)) throw error;
      refusals.push(error);
    }
  }
  const [first, ...others] = refusals;
  if (first === undefined) return results;
  if (others.length === 0) throw first;
  throw new GrapevineError(first.code, first.message, {
    extensions: { ...first.extensions, others: others.map((error) => problemOf(error)) },
  });
}
