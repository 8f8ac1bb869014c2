import { sha256 } from '@noble/hashes/sha2.js';
import type { SignedHeadJson } from '../contracts/node-api.ts';
import { fromHex } from '../encoding/bytes.ts';
import { nobleHeadVerifier, originIdOf, type SignedHead } from '../log/head.ts';
import { hlcFromHex } from '../log/hlc.ts';
import { Refusal } from './refusal.ts';

/** Converts a head from its JSON form, which a schema has checked. */
export function signedHeadOf(json: SignedHeadJson): SignedHead {
  return {
    origin: json.origin,
    size: json.size,
    root: fromHex(json.root),
    hlc: hlcFromHex(json.hlc),
    publicKey: fromHex(json.publicKey),
    signature: fromHex(json.signature),
  };
}

/** Throws a `Refusal` unless the head's origin signed it. `name` identifies the head in the reason. */
export function requireSigned(head: SignedHead, name: string): void {
  const owner = originIdOf(head.publicKey, sha256);
  if (owner !== head.origin) {
    throw new Refusal('public-key', `${name}: the public key belongs to origin ${owner}, expected ${head.origin}.`);
  }
  if (!nobleHeadVerifier.verify(head)) {
    throw new Refusal('signature', `${name}: the signature is not that of origin ${head.origin} over this head.`);
  }
}
