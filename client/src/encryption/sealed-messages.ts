/**
 * Seals and opens the bodies of messages. What is encrypted is a line such as `text application/json` or
 * `bytes image/png`, followed by the content.
 */
import { encodingHeader, toBase64 } from '../binary-body.ts';
import { type Draft, type Message, unsentFrom } from '../message.ts';
import { sealedType } from '../sealing.ts';
import { DecryptionFailed } from './decryption-failed.ts';
import type { Key, Keyring } from './keyring.ts';
import { type Binding, fromUtf8, joined, open, seal, utf8 } from './sealed-text.ts';

type Headers = Message['headers'];

const newline = 0x0a;
const deadSuffixes = /(\.dead)+$/;

/** Throws `TypeError` for a draft that a node would refuse if the draft were not encrypted. */
export async function sealDraft(key: Key, draft: Draft): Promise<Draft> {
  const { topic, bytes, contentType, headers, idempotencyKey } = unsentFrom(draft);
  if (/\p{Surrogate}/u.test(draft.body)) throw new TypeError('Expected well-formed Unicode, found a lone surrogate.');
  if (!/^[!-~]+\/[\t -~]+$/.test(contentType)) {
    throw new TypeError(`Expected a content type such as text/plain, found ${JSON.stringify(contentType)}.`);
  }
  const plain = joined(utf8(`${bytes ? 'bytes' : 'text'} ${contentType}\n`), bytes ?? utf8(draft.body));
  const body = await seal(key, `body ${topic}`, plain, idempotencyKey);
  return { ...draft, body, contentType: sealedType, headers: withoutEncoding(headers) };
}

/** Returns the draft of which `body` is the sealed form. Throws `DecryptionFailed`. */
export async function openBody(keyring: Keyring, topic: string, body: unknown, headers: Headers): Promise<Draft> {
  const bindings = topicsOf(topic, headers).map((one): Binding => `body ${one}`);
  const plain = await open(keyring, bindings, body);
  const end = plain.indexOf(newline);
  const [, form, contentType] = /^(text|bytes) (.+)$/.exec(fromUtf8(plain.subarray(0, Math.max(end, 0)))) ?? [];
  if (contentType === undefined) {
    throw new DecryptionFailed(
      'not-sealed',
      'Expected a first line such as "text application/json" in the plain text.',
    );
  }
  const content = plain.subarray(end + 1);
  const draft = { topic, contentType, idempotencyKey: '' };
  return form === 'text'
    ? { ...draft, body: fromUtf8(content), headers: withoutEncoding(headers) }
    : { ...draft, body: toBase64(content), headers: { ...headers, [encodingHeader]: 'base64' } };
}

/**
 * The topics for which a message may have been sealed. A dead letter is a copy that names the topic of its job. If that
 * job was a dead letter itself, the first topic is only known if its group had the same name.
 */
export function topicsOf(topic: string, headers: Headers): readonly string[] {
  const original = deadSuffixes.test(topic) ? headers['grapevine-dead-topic'] : undefined;
  return original === undefined ? [topic] : [...new Set([original, original.replace(deadSuffixes, ''), topic])];
}

function withoutEncoding({ [encodingHeader]: _encoding, ...headers }: Headers): Headers {
  return headers;
}
