import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { type Head, headBytes, nobleHeadVerifier, type SignedHead } from '@grapevine/shared/log/head.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { ED25519_TORSION_SUBGROUP, ed25519 } from '@noble/curves/ed25519.js';
import { bytesToNumberLE, numberToBytesLE } from '@noble/curves/utils.js';
import { nodeHeadVerifier, signerFromKey, verifyOnOtherThread } from './ed25519.ts';

const verifiers = { nodeHeadVerifier, nobleHeadVerifier };
const signer = signerFromKey(systemRandom.bytes(32));
const head: Head = { origin: signer.origin, size: 7, root: new Uint8Array(32).fill(1), hlc: 99n };
const signed: SignedHead = { ...head, publicKey: signer.publicKey, signature: signer.sign(headBytes(head)) };

test('the key of RFC 8032 section 7.1, test 2, has the expected public key and signature', () => {
  const known = signerFromKey(Uint8Array.fromHex('4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb'));
  assert.equal(known.publicKey.toHex(), '3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c');
  assert.equal(
    known.sign(Uint8Array.of(0x72)).toHex(),
    '92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00',
  );
});

test('a key always has the same origin, and different keys have different ones', () => {
  const secret = systemRandom.bytes(32);
  assert.equal(secret.length, 32);
  assert.equal(signerFromKey(secret).origin, signerFromKey(secret).origin);
  assert.notEqual(signerFromKey(secret).origin, signer.origin);
  assert.match(signer.origin, /^[0-9a-f]{32}$/);
  assert.throws(() => signerFromKey(new Uint8Array(31)));
});

test('both verifiers accept a signed head and reject every change to it', () => {
  const other = signerFromKey(systemRandom.bytes(32));
  const changed: Record<string, SignedHead> = {
    'larger size': { ...signed, size: 8 },
    'size that is no number': { ...signed, size: Number.NaN },
    'other root': { ...signed, root: new Uint8Array(32).fill(2) },
    'short root': { ...signed, root: new Uint8Array(31) },
    'other clock': { ...signed, hlc: 100n },
    'clock out of range': { ...signed, hlc: 1n << 64n },
    'other origin': { ...signed, origin: other.origin },
    'origin that is no hex': { ...signed, origin: 'z'.repeat(32) },
    'other key': { ...signed, publicKey: other.publicKey },
    'other key and its origin': { ...signed, publicKey: other.publicKey, origin: other.origin },
    'key of no length': { ...signed, publicKey: new Uint8Array(0) },
    'key that is no point': { ...signed, publicKey: new Uint8Array(32).fill(255) },
    'signature by another': { ...signed, signature: other.sign(headBytes(head)) },
    'short signature': { ...signed, signature: signed.signature.subarray(1) },
    'long signature': { ...signed, signature: Uint8Array.of(...signed.signature, 0) },
    'no signature': { ...signed, signature: new Uint8Array(0) },
  };
  for (const [name, verifier] of Object.entries(verifiers)) {
    assert.equal(verifier.verify(signed), true, name);
    for (const [change, corrupted] of Object.entries(changed)) {
      assert.equal(verifier.verify(corrupted), false, `${name}: ${change}`);
    }
    for (let bit = 0; bit < 64 * 8; bit += 37) {
      const signature = new Uint8Array(signed.signature);
      signature[bit >> 3] = (signature[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      assert.equal(verifier.verify({ ...signed, signature }), false, `${name}: signature bit ${bit}`);
    }
  }
});

test('signatures with points of small order, about which libraries disagree, are judged alike on every thread', async () => {
  const { Point, utils } = ed25519;
  const secret = new Uint8Array(32);
  const { origin, publicKey } = signerFromKey(secret);
  const { scalar } = utils.getExtendedPublicKey(secret);
  const verdicts = new Set();
  for (const nonce of [0n, 77n]) {
    for (const small of ED25519_TORSION_SUBGROUP) {
      const point = Point.BASE.multiplyUnsafe(nonce).add(Point.fromHex(small)).toBytes();
      const challenge = hash('sha512', Buffer.concat([point, publicKey, headBytes({ ...head, origin })]), 'buffer');
      const proof = numberToBytesLE((nonce + bytesToNumberLE(challenge) * scalar) % Point.Fn.ORDER, 32);
      const unusual = { ...head, origin, publicKey, signature: Buffer.concat([point, proof]) };
      const expected = await verifyOnOtherThread(unusual);
      assert.equal(nodeHeadVerifier.verify(unusual), expected, `${nonce}, ${small}`);
      verdicts.add(expected);
    }
  }
  assert.equal(verdicts.size, 2);
});
