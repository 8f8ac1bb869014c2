/**
 * The format of sealed text, which docs/reference/client.md specifies for other languages: the JSON string
 * `"gv1:KEY_ID:BASE64"`, where the bytes are the nonce, the ciphertext and the tag of AES-GCM.
 */
import { fromBase64, toBase64 } from '../binary-body.ts';
import { DecryptionFailed } from './decryption-failed.ts';
import { type Key, type Keyring, keyIdForm } from './keyring.ts';

/**
 * What a text is, and the topic or group to which it belongs. A sealed text opens only with the binding that it was
 * sealed with.
 */
export type Binding = `${'body' | 'result' | 'progress' | 'reason' | 'stack'} ${string}`;

const nonceBytes = 12;
const tagBytes = 16;
const sealedForm = new RegExp(`^"gv1:(${keyIdForm}):([A-Za-z0-9+/]+={0,2})"$`);

/** Undefined if the text is not sealed. */
export function keyIdOf(text: unknown): string | undefined {
  return typeof text === 'string' ? sealedForm.exec(text)?.[1] : undefined;
}

/** How many bytes fit into a sealed text of this many characters. */
export function capacityIn(characters: number, { id }: Key): number {
  return Math.floor((characters - `"gv1:${id}:"`.length) / 4) * 3 - nonceBytes - tagBytes;
}

/** With an `idempotencyKey`, the same arguments give the same text, so that a node recognises a repeated publish. */
export async function seal(
  key: Key,
  binding: Binding,
  plain: Uint8Array<ArrayBuffer>,
  idempotencyKey?: string,
): Promise<string> {
  const iv =
    idempotencyKey === undefined
      ? crypto.getRandomValues(new Uint8Array(nonceBytes))
      : await derivedNonce(key, joined(utf8(JSON.stringify([binding, idempotencyKey])), plain));
  const sealed = await crypto.subtle.encrypt(parametersOf(binding, iv), key.cipher, plain);
  return `"gv1:${key.id}:${toBase64(joined(iv, new Uint8Array(sealed)))}"`;
}

/** Returns the bytes that were sealed with one of `bindings`. Throws `DecryptionFailed`. */
export async function open(keyring: Keyring, bindings: readonly Binding[], text: unknown): Promise<Uint8Array> {
  const [, keyId, base64 = ''] = (typeof text === 'string' && sealedForm.exec(text)) || [];
  if (keyId === undefined) throw new DecryptionFailed('not-sealed', 'Expected encrypted text, found plain text.');
  const { cipher } = await keyring.find(keyId).catch((cause: Error) => {
    throw new DecryptionFailed('missing-key', cause.message, { cause });
  });
  const bytes = fromBase64(base64) ?? new Uint8Array();
  for (const binding of bindings) {
    const parameters = parametersOf(binding, bytes.subarray(0, nonceBytes));
    const plain = await crypto.subtle.decrypt(parameters, cipher, bytes.subarray(nonceBytes)).catch(() => undefined);
    if (plain !== undefined) return new Uint8Array(plain);
  }
  const causes = 'it is another key than the writer had, or the text was changed or copied from another topic';
  throw new DecryptionFailed('wrong-key', `The key ${keyId} does not open this text: ${causes}.`);
}

/**
 * A nonce must never be used for two different texts. This nonce is a MAC of everything that is sealed, as in SIV mode
 * (RFC 5297), so the nonce repeats only if the whole input repeats.
 */
async function derivedNonce({ mac }: Key, input: Uint8Array<ArrayBuffer>): Promise<Uint8Array<ArrayBuffer>> {
  return new Uint8Array(await crypto.subtle.sign('HMAC', mac, input), 0, nonceBytes);
}

function parametersOf(binding: Binding, iv: Uint8Array<ArrayBuffer>) {
  return { name: 'AES-GCM', iv, additionalData: utf8(`gv1 ${binding}`) };
}

export function utf8(text: string): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(text) as Uint8Array<ArrayBuffer>;
}

export function fromUtf8(bytes: Uint8Array): string {
  return new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
}

export function joined(first: Uint8Array, second: Uint8Array): Uint8Array<ArrayBuffer> {
  const both = new Uint8Array(first.length + second.length);
  both.set(first);
  both.set(second, first.length);
  return both;
}
