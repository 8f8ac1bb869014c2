import { hash } from 'node:crypto';
import type { Publication } from '@grapevine/client/connect.ts';
import type { IncomingConfig } from '@grapevine/shared/config/schema.ts';
import { partsInHeaders, withoutJobHeaders } from '../copied-headers.ts';
import { textOf } from '../message-body.ts';
import { pathHeader, placeOfTopic, placesIn } from '../path.ts';
import type { Progress } from './saved-position.ts';
import type { SourceMessage } from './source.ts';

/** A message of a source as it is published. */
export interface Draft {
  readonly publication: Publication & { readonly body: string };
  /** The publication before an expression has reshaped it. */
  readonly original?: Draft['publication'];
  readonly storedMs?: number | undefined;
  /** The message's index in the batch that it was read with. */
  readonly index: number;
  /** The stream and the position at which the source has the message. */
  readonly origin: string;
  /** Why the message must not be published. */
  readonly defect: string | undefined;
}

/** The topics in which routes keep their positions. */
const ownTopics = 'bridge/';

/** Turns the messages of a source into drafts to publish. */
export class IncomingDrafts {
  readonly #place: string;
  readonly #topic: string;
  readonly #allowsJobHeaders: boolean;
  readonly #cluster: string;
  readonly #keyPrefix: string;
  readonly #hasMarkedKeys: boolean;

  /** `topic`: may contain `{subject}`. */
  constructor(
    { place, keyPlace, hasMarkedKeys, renumberings, keyRoute }: Progress,
    { topic, allowJobHeaders = true }: Pick<IncomingConfig, 'topic' | 'allowJobHeaders'>,
    cluster: string,
  ) {
    this.#place = place;
    this.#topic = topic;
    this.#allowsJobHeaders = allowJobHeaders;
    this.#cluster = cluster;
    // Two routes can copy the same messages to different topics. The prefix is a hash, because a name can be longer
    // than a key.
    const parts = renumberings === 0 ? [keyPlace, topic] : [keyPlace, topic, renumberings];
    if (keyRoute !== undefined) parts.push(keyRoute);
    this.#keyPrefix = hash('sha256', JSON.stringify(parts)).slice(0, 32);
    this.#hasMarkedKeys = hasMarkedKeys;
  }

  /** Leaves out messages that have already passed through their target topic, so that no message loops. */
  draftsOf(messages: readonly SourceMessage[]): Draft[] {
    return messages.flatMap((message, index) => {
      const topic = this.#topic.replaceAll('{subject}', () => message.subject.replaceAll('.', '/'));
      const path = placesIn(message.headers);
      return path.includes(placeOfTopic(this.#cluster, topic))
        ? []
        : [{ ...this.#draftOf(message, topic, path), index }];
    });
  }

  #draftOf(message: SourceMessage, topic: string, path: readonly string[]): Omit<Draft, 'index'> {
    const { position, mark, headers, body, storedMs, defect } = message;
    const id = message.id ?? (this.#hasMarkedKeys ? `${position}@${mark}` : position);
    const { text, headers: encoding } = textOf(body);
    const { headers: given, ...parts } = partsInHeaders(headers);
    const own = this.#allowsJobHeaders ? given : withoutJobHeaders(given);
    const isOwnTopic = topic.startsWith(ownTopics) && !this.#topic.startsWith(ownTopics);
    return {
      publication: {
        ...parts,
        topic,
        body: text,
        headers: { ...own, ...encoding, [pathHeader]: [...path, this.#place].join(' ') },
        idempotencyKey: `${this.#keyPrefix}:${id}`,
      },
      storedMs,
      origin: `${this.#place} ${position}`,
      defect: isOwnTopic ? `its subject names a topic of the bridge itself (${ownTopics}*)` : defect,
    };
  }
}
