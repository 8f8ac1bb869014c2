import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { connect } from '../connect.ts';
import { draftOf } from '../message.ts';
import { encryption } from './encryption.ts';

const key = randomBytes(32);
const options = { topics: ['secret/*'], keys: { a: key }, keyId: 'a' };

async function sealed(changes = {}, body = 'text', idempotencyKey = 'once', topic = 'secret/a') {
  const { sealing } = encryption({ ...options, ...changes });
  return (await sealing.seal(draftOf(topic, body, { idempotencyKey }))).body;
}

test('options that would leave messages unencrypted or unreadable are refused, without showing a key', async () => {
  const short = randomBytes(31).toBase64();
  const weak = await crypto.subtle.generateKey({ name: 'AES-GCM', length: 128 }, false, ['encrypt', 'decrypt']);
  const mistakes = [
    ...[undefined, 'secret/*', [], [''], ['*/secret'], [undefined], [4]].map((topics) => ({ topics })),
    ...[undefined, short, 'not base64!', new Uint16Array(32), weak].map((a) => ({ keys: { a } })),
    ...[undefined, key, short, new Map([['a', key]]), { a: key, 'b:c': key }].map((keys) => ({ keys })),
    { keyId: 'b' },
  ];
  for (const mistake of mistakes) {
    const isClear = (error) =>
      error instanceof TypeError && /^Expected/.test(error.message) && !error.message.includes(short);
    assert.throws(() => encryption({ ...options, ...mistake }), isClear);
  }
  assert.throws(() => connect({ url: 'http://gateway.invalid', token: 't', encryption: options }), /encryption\(\)/);
  await assert.rejects(sealed({ keyId: undefined }), /needs the option keyId/);
  await assert.rejects(sealed({ keyId: () => undefined }), /Expected a key id/);
  await assert.rejects(sealed({ keyId: () => 'b' }), /no key with the id b/);
});

test('all forms of a key give the same sealed text', async () => {
  const cryptoKey = await crypto.subtle.importKey('raw', key, 'AES-GCM', false, ['encrypt', 'decrypt']);
  for (const keys of [{ a: key.toBase64() }, { a: cryptoKey }, async () => key]) {
    assert.equal(await sealed({ keys }), await sealed());
  }
});

test('another text, idempotency key or topic gets another nonce', async () => {
  const texts = [sealed(), sealed({}, 'other'), sealed({}, 'text', 'twice'), sealed({}, 'text', 'once', 'secret/b')];
  const nonces = (await Promise.all(texts)).map((text) => text.split(':')[2].slice(0, 16));
  assert.equal(new Set(nonces).size, 4);
});

test('a function for keys that hangs, fails or has no key is asked again, and one that has it is not', async (t) => {
  const text = await sealed();
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const results = [() => new Promise(() => {}), () => Promise.reject(new Error('offline')), () => undefined, () => key];
  const { open } = encryption({ ...options, keys: () => results.shift()() });
  for (let i = 0; i < 3; i++) {
    const failure = assert.rejects(open('secret/a', text), { name: 'DecryptionFailed', reason: 'missing-key' });
    await turn();
    t.mock.timers.tick(10_000);
    await failure;
  }
  for (let i = 0; i < 2; i++) assert.equal((await open('secret/a', text)).body, 'text');
});
