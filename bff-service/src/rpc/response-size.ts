import type { HandlerContext } from '@connectrpc/connect';
import { limits } from '@grapevine/shared/contracts/limits.ts';

interface Content {
  readonly body: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Returns how many of the messages, counted from the start, fit into one response: at least one. */
export function countThatFits(messages: readonly Content[], { protocolName }: HandlerContext): number {
  if (protocolName === 'connect') return messages.length;
  let bytes = 0;
  for (const [index, { body, headers = {} }] of messages.entries()) {
    bytes += Buffer.byteLength(body);
    for (const [name, value] of Object.entries(headers)) bytes += name.length + Buffer.byteLength(value);
    if (bytes > limits.responseBytes) return Math.max(1, index);
  }
  return messages.length;
}
