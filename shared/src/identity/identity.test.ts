import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { describe, it } from 'node:test';
import { type GrantedScope, maxScopesLength } from '../contracts/scopes.ts';
import { ManualClock } from '../ports/clock.ts';
import { type Audience, type Identity, IdentitySigner, IdentityVerifier } from './identity.ts';
import { fixedKey } from './identity-keys.fixture.ts';
import { type IdentityKeys, identityKeyOf } from './identity-keys.ts';

const passphrase = 'n3Zc0VbG7yqLhX2mWkT9sRjD5uPfA8eI';
const key = new Uint8Array(32).fill(1);
const otherKey = new Uint8Array(32).fill(2);
const ada: Identity = { subject: 'ada', scopes: ['messages:read'] };

/** A header that was signed at the start of `clock`. */
function signed(clock: ManualClock, keys: IdentityKeys = fixedKey(key), audience: Audience = 'node'): string {
  return new IdentitySigner(keys, audience, clock).sign(ada);
}

const refused = { code: 'UNAUTHENTICATED' };

describe('an identity header', () => {
  it('vouches for its subject and scopes', () => {
    const clock = new ManualClock();
    assert.deepEqual(new IdentityVerifier(fixedKey(key), 'node', clock).verify(signed(clock)), ada);
  });

  it('has room for the longest subject together with the most scopes', () => {
    const clock = new ManualClock();
    const length = Math.floor(maxScopesLength / 'queues:work:xx '.length);
    const scopes = Array.from({ length }, (_, at): GrantedScope => `queues:work:${at.toString(36).padStart(2, '0')}`);
    for (const character of ['a', '語', '\u0001']) {
      const identity = { subject: character.repeat(256), scopes };
      const header = new IdentitySigner(fixedKey(key), 'bff', clock).sign(identity);
      assert.deepEqual(new IdentityVerifier(fixedKey(key), 'bff', clock).verify(header), identity);
    }
  });

  it('counts for one hop alone', () => {
    const clock = new ManualClock();
    assert.throws(() => new IdentityVerifier(fixedKey(key), 'bff', clock).verify(signed(clock)), refused);
  });

  it('is accepted for 30 seconds, from clocks that are up to 30 seconds behind or ahead', () => {
    for (const skewMs of [-30_000, 0, 30_000]) {
      const [sender, receiver] = [new ManualClock(), new ManualClock()];
      sender.jumpWall(skewMs);
      const verifier = new IdentityVerifier(fixedKey(key), 'node', receiver);
      const header = signed(sender);
      assert.deepEqual(verifier.verify(header), ada, `${skewMs}`);
      receiver.advance(30_000);
      assert.deepEqual(verifier.verify(header), ada, `${skewMs}, after 30 s`);
    }
  });

  it('is refused beyond that by the clocks, with the difference', () => {
    const clock = new ManualClock();
    const verifier = new IdentityVerifier(fixedKey(key), 'node', clock);
    const header = signed(clock);
    clock.jumpWall(60_001);
    assert.throws(() => verifier.verify(header), { ...refused, message: /was signed 60 s ago .*the clocks/ });
    clock.jumpWall(-100_000);
    assert.throws(() => verifier.verify(header), { ...refused, message: /clock .* is 40 s ahead .* at most 30 s/ });
    assert.deepEqual(verifier.refusals, { clock: 2, key: 0 });
  });

  it('is never the fault of the end user when it reaches a BFF from a server with another clock or key', () => {
    const clock = new ManualClock();
    const verifier = new IdentityVerifier(fixedKey(key), 'bff', clock);
    const header = signed(clock, fixedKey(key), 'bff');
    clock.jumpWall(-31_000);
    assert.throws(() => verifier.verify(header), { code: 'INTERNAL_AUTH_FAILED', message: /clock/ });
    const foreign = signed(clock, fixedKey(otherKey), 'bff');
    assert.throws(() => verifier.verify(foreign), { code: 'INTERNAL_AUTH_FAILED', message: /secrets\.edgeKeyFile/ });
    assert.deepEqual(verifier.refusals, { clock: 1, key: 1 });
    // Requests that did not pass the gateway.
    for (const made of [undefined, '', 'v1.a.b', `${header}x`]) assert.throws(() => verifier.verify(made), refused);
  });

  it('is refused with any bit changed, cut off anywhere, or signed by another key', () => {
    const clock = new ManualClock();
    const verifier = new IdentityVerifier(fixedKey(key), 'node', clock);
    const header = signed(clock);
    for (let at = 0; at < header.length; at++) {
      const changed = `${header.slice(0, at)}${header[at] === 'A' ? 'B' : 'A'}${header.slice(at + 1)}`;
      // The last character of a part contains unused bits.
      if (changed !== header) assert.throws(() => verifier.verify(changed), refused, `${at}`);
      assert.throws(() => verifier.verify(header.slice(0, at)), refused, `${at}`);
    }
    assert.throws(() => verifier.verify(signed(clock, fixedKey(otherKey))), refused);
    assert.throws(() => verifier.verify(undefined), refused);
    assert.throws(() => verifier.verify('v1.'.padEnd(5_000, 'A')), refused);
  });

  it('is taken by every key that verifies, and made by the one that signs', () => {
    const clock = new ManualClock();
    const both = new IdentityVerifier({ signing: otherKey, verifying: [otherKey, key] }, 'node', clock);
    assert.deepEqual(both.verify(signed(clock)), ada);
    const header = signed(clock, { signing: otherKey, verifying: [key] });
    assert.deepEqual(both.verify(header), ada);
    assert.throws(() => new IdentityVerifier(fixedKey(key), 'node', clock).verify(header), refused);
  });
});

describe('signing', () => {
  it('makes one header in ten seconds for the same caller, and never one from the future', () => {
    const clock = new ManualClock();
    const signer = new IdentitySigner(fixedKey(key), 'bff', clock);
    const first = signer.sign(ada);
    clock.advance(9_999);
    assert.equal(signer.sign(ada), first);
    assert.notEqual(signer.sign({ ...ada, subject: 'bob' }), first);
    clock.advance(1);
    const second = signer.sign(ada);
    assert.notEqual(second, first);
    clock.jumpWall(-1);
    assert.notEqual(signer.sign(ada), second);
  });

  it('takes a new key at once', () => {
    const clock = new ManualClock();
    const keys = { signing: key, verifying: [] };
    const signer = new IdentitySigner(keys, 'node', clock);
    signer.sign(ada);
    keys.signing = otherKey;
    assert.deepEqual(new IdentityVerifier(fixedKey(otherKey), 'node', clock).verify(signer.sign(ada)), ada);
  });
});

describe('a key of identity headers', () => {
  it('is HKDF-SHA256 of the passphrase with the purpose as info', () => {
    // RFC 5869 for one block: extract with a salt of zeros, then expand with info and the counter 1.
    const prk = createHmac('sha256', Buffer.alloc(32)).update(passphrase).digest();
    const expected = createHmac('sha256', prk).update('grapevine edge-identity\x01').digest();
    assert.deepEqual(Buffer.from(identityKeyOf(passphrase, 'edge-identity')), expected);
  });

  it('says nothing about those for other purposes', () => {
    assert.notDeepEqual(identityKeyOf(passphrase, 'edge-identity'), identityKeyOf(passphrase, 'node-identity'));
  });
});
