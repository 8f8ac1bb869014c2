import { bytesOf } from '../binary-body.ts';
import type { Message } from '../connect.ts';

/** Returns a message that may have been passed as JSON, which turns dates into text and bytes into objects. */
export function revived<Body>(message: Message<Body>): Message<Body> {
  const { bytes: passed, ...rest } = message;
  const bytes = passed && bytesOf(String(message.body), message.headers);
  return { ...rest, ...(bytes && { bytes }), key: message.key ?? undefined, createdAt: new Date(message.createdAt) };
}
