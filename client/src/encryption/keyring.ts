import { fromBase64 } from '../binary-body.ts';
import { kindOf } from '../json-text.ts';

/** A key for AES-256-GCM: 32 bytes, the same in base64, or a `CryptoKey` that may encrypt and decrypt. */
export type EncryptionKey = Uint8Array | string | CryptoKey;

/** Keys by their ids, or a function that returns the key with an id, and `undefined` if there is none. */
export type EncryptionKeys =
  | Readonly<Record<string, EncryptionKey>>
  | ((keyId: string) => EncryptionKey | undefined | Promise<EncryptionKey | undefined>);

export interface Key {
  readonly id: string;
  readonly cipher: CryptoKey;
  /** Derives nonces. */
  readonly mac: CryptoKey;
}

/** With a key id of at most 64 characters, a sealed failure reason can still hold 68 bytes of text. */
export const keyIdForm = '[\\w./-]{1,64}';
const keyBytes = 32;
/** Enough for one key per chat room of a user. A key that was evicted is requested again. */
const maxCachedKeys = 1_000;
/**
 * Timeout of the application's key function, in milliseconds. Later messages wait for that function, and so does a job,
 * whose lease lasts 30 s.
 */
const findWithinMs = 10_000;

/** The keys of an application, ready for use. */
export class Keyring {
  readonly #source: Extract<EncryptionKeys, (keyId: string) => unknown>;
  /** By id, oldest first. Only keys that were found, or are being requested. */
  readonly #cache = new Map<string, Promise<Key>>();

  /** Throws `TypeError` for invalid keys and ids in an object. */
  constructor(keys: EncryptionKeys) {
    if (typeof keys === 'function') this.#source = keys;
    else if (kindOf(keys) === 'Object') {
      const byId = new Map(Object.entries(keys).map(([id, key]) => [validKeyId(id), validKey(id, key)]));
      this.#source = (id) => byId.get(id);
    } else throw new TypeError(`Expected an object or a function as keys, found ${kindOf(keys)}.`);
  }

  /** Rejects with an error that names the id, and never contains a key. */
  find(id: string): Promise<Key> {
    const cached = this.#cache.get(id);
    if (cached !== undefined) return cached;
    const found = this.#load(id);
    this.#cache.set(id, found);
    found.catch(() => this.#cache.delete(id));
    const [oldest = id] = this.#cache.keys();
    if (this.#cache.size > maxCachedKeys) this.#cache.delete(oldest);
    return found;
  }

  async #load(id: string): Promise<Key> {
    const given = await this.#request(validKeyId(id));
    if (given === undefined || given === null) throw new TypeError(`There is no key with the id ${id}.`);
    const key = validKey(id, given);
    const { subtle } = crypto;
    const cipher = ArrayBuffer.isView(key)
      ? await subtle.importKey('raw', key, 'AES-GCM', false, ['encrypt', 'decrypt'])
      : key;
    // The bytes of a `CryptoKey` may be unreadable, so the key for nonces is its key stream for a nonce of zeros.
    const stream = await subtle.encrypt({ name: 'AES-GCM', iv: new Uint8Array(12) }, cipher, new Uint8Array(keyBytes));
    const secret = new Uint8Array(stream, 0, keyBytes);
    return {
      id,
      cipher,
      mac: await subtle.importKey('raw', secret, { name: 'HMAC', hash: 'SHA-256' }, false, ['sign']),
    };
  }

  async #request(id: string): Promise<unknown> {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const late = new Promise((_resolve, reject) => {
      timer = setTimeout(() => reject(new Error(`No result within ${findWithinMs / 1_000} s.`)), findWithinMs);
    });
    try {
      return await Promise.race([this.#source(id), late]);
    } catch (cause) {
      throw new Error(`The function for keys has failed or taken too long for the id ${id}.`, { cause });
    } finally {
      clearTimeout(timer);
    }
  }
}

function validKeyId(id: unknown): string {
  if (typeof id === 'string' && new RegExp(`^${keyIdForm}$`).test(id)) return id;
  throw new TypeError(`Expected a key id of 1 to 64 characters of A-Z a-z 0-9 . _ / -, found ${id}.`);
}

function validKey(id: string, key: unknown): Uint8Array<ArrayBuffer> | CryptoKey {
  const bytes = typeof key === 'string' ? fromBase64(key) : key;
  if (kindOf(bytes) === 'Uint8Array' && (bytes as Uint8Array).length === keyBytes) {
    return new Uint8Array(bytes as Uint8Array);
  }
  const { algorithm, usages = [] } = (key ?? {}) as Partial<CryptoKey>;
  const { name, length } = (algorithm ?? {}) as { readonly name?: string; readonly length?: number };
  if (name === 'AES-GCM' && length === keyBytes * 8 && usages.includes('encrypt') && usages.includes('decrypt')) {
    return key as CryptoKey;
  }
  const forms = '32 bytes, the same in base64, or a CryptoKey for AES-256-GCM that may encrypt and decrypt';
  throw new TypeError(`Expected the key ${id} as ${forms}. Found another ${kindOf(key)}.`);
}
