import { hash } from 'node:crypto';
import { type Grapevine, GrapevineError, type Job } from '@grapevine/client/connect.ts';
import { isTooLarge } from '@grapevine/client/transport/json-request.ts';
import type { OutgoingConfig } from '@grapevine/shared/config/schema.ts';
import { headersInTopic } from '../copied-headers.ts';
import { placeOfTopic } from '../path.ts';
import { copyIdOf, digestOf } from './copy-id.ts';
import { type Target, UnsupportedMessage } from './target.ts';

/**
 * Error codes, apart from size limits, that are caused by the message. After any other error, such as a full queue, the
 * route waits and retries.
 */
const causedByContent: readonly string[] = ['SCHEMA_MISMATCH', 'INVALID_ARGUMENT'];

/**
 * Returns a target that publishes to another topic of the same cluster, which recognizes copies by their idempotency
 * keys. `cluster` is the name of this cluster in the header `grapevine-path`.
 */
export function topicTarget(
  { topic, acks }: NonNullable<OutgoingConfig['to']>,
  cluster: string,
  grapevine: Pick<Grapevine, 'publish'>,
): Target {
  return {
    isAmong: async (places) => places.includes(placeOfTopic(cluster, topic)),
    async store(message: Job, path, route) {
      const { key, text, contentType, signal } = message;
      // Two routes can make different copies of one message. The digest tells the message from an erased message with
      // the same idempotency key.
      const idempotencyKey = hash('sha256', JSON.stringify([route, topic, copyIdOf(message, path), digestOf(message)]));
      const parts = { ...(key !== undefined && { key }), contentType, headers: headersInTopic(message, path) };
      try {
        await grapevine.publish(topic, text, { ...parts, idempotencyKey, acks, requireAcks: acks > 1, signal });
      } catch (error) {
        if (!(error instanceof GrapevineError && (causedByContent.includes(error.code) || isTooLarge(error))))
          throw error;
        throw new UnsupportedMessage(`${topic} refuses the copy: ${error.message} [${error.code}]`);
      }
    },
    close: async () => undefined,
  };
}
