/**
 * `grapevine/encryption`: encrypts bodies and the results of jobs with keys that the cluster never sees.
 *
 * ```ts
 * const secret = encryption({ topics: ['patients/*'], keys: { first: key }, keyId: 'first' });
 * const grapevine = connect({ url, token, encryption: secret });
 * ```
 */
// biome-ignore-all lint/performance/noBarrelFile: this is an entry of the package.
import { unsentFrom } from '../message.ts';
import type { Encryption } from '../sealing.ts';
import { warnOfUnknown } from '../unknown-options.ts';
import { type EncryptionKeys, Keyring } from './keyring.ts';
import { openBody } from './sealed-messages.ts';
import { fromUtf8, open } from './sealed-text.ts';
import { TopicSealing } from './topic-sealing.ts';

export type { Encryption } from '../sealing.ts';
export { DecryptionFailed } from './decryption-failed.ts';
export type { EncryptionKey, EncryptionKeys } from './keyring.ts';

export interface EncryptionOptions {
  /**
   * The names, or prefixes followed by `*`, of the topics and groups that have only encrypted text. A plain-text
   * message in these topics is an error.
   */
  readonly topics: readonly string[];
  /**
   * All keys that messages may have, by ids of up to 64 characters of `A-Z a-z 0-9 . _ / -`. A function must return
   * within 10 s. The latest 1,000 keys that it has returned are cached.
   */
  readonly keys: EncryptionKeys;
  /**
   * The id of the key for new messages, or a function that returns it for a topic. A client that only reads needs no
   * `keyId`.
   */
  readonly keyId?: string | ((topic: string) => string) | undefined;
}

const topicPattern = /^(?=.)[\w.:/-]*\*?$/;

/**
 * Returns the option `encryption` for `connect`. Throws `TypeError` for invalid options, and without WebCrypto.
 *
 * @example
 * const sealed = encryption({ topics: ['patients/*'], keys: { first: keyInBase64 }, keyId: 'first' });
 * const grapevine = connect({ url: 'https://grapevine.example.org', token, encryption: sealed });
 */
export function encryption(options: EncryptionOptions): Encryption {
  warnOfUnknown(options, 'topics', 'keys', 'keyId');
  const { topics, keys, keyId } = options;
  if (globalThis.crypto?.subtle === undefined) {
    throw new TypeError('Encryption needs crypto.subtle. Pages have it with HTTPS; React Native needs a polyfill.');
  }
  // A mistake here would leave messages unencrypted.
  if (!Array.isArray(topics) || topics.length === 0 || !topics.every((one) => one?.match?.(topicPattern))) {
    throw new TypeError(
      `Expected a list of names or patterns such as rooms/* as topics, found ${JSON.stringify(topics)}.`,
    );
  }
  const keyring = new Keyring(keys);
  if (typeof keyId === 'string' && typeof keys === 'object' && !Object.hasOwn(keys, keyId)) {
    throw new TypeError(`Expected one of the ids ${Object.keys(keys).join(', ')} as keyId.`);
  }
  const keyIdFor = (topic: string): string => {
    if (keyId === undefined) throw new TypeError(`Encrypting for ${topic} needs the option keyId of encryption().`);
    return typeof keyId === 'function' ? keyId(topic) : keyId;
  };
  return {
    sealing: new TopicSealing([...topics], keyring, keyIdFor),
    async open<Body>(topic: string, text: string) {
      const { body, bytes, contentType } = unsentFrom<Body>(await openBody(keyring, topic, text, {}));
      return { body, ...(bytes && { bytes }), contentType };
    },
    openStack: async (group, text) => fromUtf8(await open(keyring, [`stack ${group}`], text)),
  };
}
