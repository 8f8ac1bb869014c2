import { bytesOf } from '../binary-body.ts';
import type { Message } from '../connect.ts';

/**
 * Returns a message that may have been passed as JSON, which turns dates into text, and bytes and errors into objects.
 */
export function revived<Body>(message: Message<Body>): Message<Body> {
  const { bytes: passed, error, sealed, key, createdAt, ...rest } = message;
  const bytes = passed && bytesOf(String(message.body), message.headers);
  return {
    ...rest,
    ...(bytes && { bytes }),
    ...(error && {
      error: error instanceof Error ? error : Object.assign(new Error('It could not be decrypted.'), error),
    }),
    ...(sealed && { sealed: revived(sealed) }),
    key: key ?? undefined,
    createdAt: new Date(createdAt),
  };
}
