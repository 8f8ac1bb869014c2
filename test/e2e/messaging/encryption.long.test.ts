/** Encryption in the library, with a real cluster that must never see the plain text. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { promisify } from 'node:util';
import { connect, JobRejected } from '@grapevine/client/connect.ts';
import { encryption } from '@grapevine/client/encryption/encryption.ts';
import { memoryStorage } from '@grapevine/client/publishing/memory-storage.fixture.ts';
import { startGrapevine, type TestServer } from '../../../bin/package/testing.ts';
import { verifyMessageProof } from '../../../bin/package/verifier.ts';
import { codeBlock } from '../../fixtures/code-blocks.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { grapevine as command } from '../command.ts';

/** Every encrypted text of this file contains it. The last test looks for it on disk. */
const secret = 'a-secret-diagnosis';
const keys = { old: randomBytes(32), new: randomBytes(32) };
const topics = ['secret/*'];
const sealing = encryption({ topics, keys, keyId: 'old' });
const example = codeBlock('docs/how-to/encryption.md', 'js', 'grapevine/encryption');
const opener = codeBlock('docs/reference/client.md#the-format-of-sealed-text', 'js', 'node:crypto');
const webhooks = [];
const receiver = createServer(async (request, response) => {
  webhooks.push([request.headers['grapevine-topic'], await readText(request)]);
  response.end();
});
let server: TestServer;
let token: string;

before(async () => {
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${receiver.address().port}`;
  const endpoints = { clinic: { url, topics: ['secret/hook'], secrets: [`whsec_${randomBytes(32).toBase64()}`] } };
  server = await startGrapevine({ config: { webhooks: { allowedAddresses: ['127.0.0.1'], endpoints } } });
  token = await server.token();
});
after(() => server.stop().finally(() => receiver.close()));

/** `options` replace those of `sealing`. With null, the client has no encryption. */
function client(t, options = {}, ownToken = token) {
  const secrets = options === null ? undefined : encryption({ topics, keys, keyId: 'old', ...options });
  const connected = connect({ url: server.url, token: ownToken, encryption: secrets });
  t.after(() => connected.close());
  return connected;
}

/** Starts a worker, and returns a function that ends it. */
function work(queue, handle, options = {}) {
  const stop = new AbortController();
  const working = queue.work(handle, { ...options, signal: stop.signal });
  return () => {
    stop.abort();
    return working;
  };
}

test('every way to read returns what every way to publish was given, across a rotation', async (t) => {
  const [ada, rotated] = [client(t), client(t, { keyId: 'new' })];
  const live = ada.subscribe('secret/*');
  const bytes = new TextEncoder().encode(secret);
  const { id } = await ada.publish('secret/all', { secret }, { key: 'json', headers: { ward: '4' } });
  await rotated.publishAll([
    { topic: 'secret/all', body: `\ufeff${secret} 🩺\n`, key: 'text' },
    { topic: 'secret/all', body: new Blob([bytes], { type: 'image/png' }), key: 'bytes' },
    { topic: 'secret/all', body: '' },
  ]);
  const expected = [
    { body: { secret }, contentType: 'application/json', headers: { ward: '4' } },
    { body: `\ufeff${secret} 🩺\n`, contentType: 'text/plain; charset=utf-8' },
    { body: btoa(secret), bytes, contentType: 'image/png' },
    { body: '' },
  ];
  for (const one of expected) assert.partialDeepStrictEqual((await live.next()).value, one);
  assert.partialDeepStrictEqual((await rotated.messages('secret/all')).messages, expected);
  assert.partialDeepStrictEqual(await rotated.message(id), expected[0]);
  const state = await ada.state('secret/all');
  assert.partialDeepStrictEqual([...state.messages.values()], expected.slice(0, 3));

  await ada.publish('secret/all', '', { key: 'json' });
  const { value: end } = await state.changes().next();
  assert.deepEqual([end.endsKey, end.error, [...state.messages.keys()]], [true, undefined, ['text', 'bytes']]);

  const erasures = ada.erasures('secret/all');
  await erasures.ready;
  await ada.erase(id);
  assert.equal((await erasures.next()).value.id, id);
});

test('a message that cannot be opened has an error, and the subscription continues', async (t) => {
  const [ada, outsider] = [client(t), client(t, null)];
  const live = ada.subscribe('secret/errors');
  await live.ready;
  await client(t, { keys: { other: randomBytes(32) }, keyId: 'other' }).publish('secret/errors', secret);
  await client(t, { keys: { old: randomBytes(32) } }).publish('secret/errors', secret);
  const { body, contentType } = await outsider.message((await ada.publish('secret/elsewhere', secret)).id);
  await outsider.publish('secret/errors', body, {
    contentType,
    headers: { 'grapevine-dead-topic': 'secret/elsewhere' },
  });
  await outsider.publish('secret/errors', Uint8Array.of(1));
  await outsider.publish('secret/errors', '"gv1:old:A"', { contentType });
  await ada.publish('secret/errors', secret);

  for (const reason of ['missing-key', 'wrong-key', 'wrong-key', 'not-sealed', 'wrong-key']) {
    const { error, body, bytes } = (await live.next()).value;
    assert.deepEqual([error.name, error.reason, body, bytes], ['DecryptionFailed', reason, undefined, undefined]);
  }
  assert.equal((await live.next()).value.body, secret);
});

test('publishes keep their order, although their keys arrive in another', async (t) => {
  const slowKey = async (id) => {
    for (let i = id === 'old' ? 200 : 0; i > 0; i--) await turn();
    return keys[id];
  };
  const ada = client(t, { keys: slowKey, keyId: (topic) => (topic === 'secret/order-0' ? 'old' : 'new') });
  const order = ['secret/order-0', 'secret/order-1', 'plain/order'];
  const live = ada.subscribe(order);
  const numbers = Array.from({ length: 250 }, (_, i) => i);
  await Promise.all(numbers.map((i) => ada.publish(order[i % 3], i)));
  for (const i of numbers) assert.equal((await live.next()).value.body, i);
});

test("an end user's repeated publish is stored once, also by another client", async (t) => {
  const user = await server.token({ subject: 'ada', scope: 'messages:read messages:post' });
  const publish = (body) => client(t, {}, user).publish('secret/retry', body, { idempotencyKey: 'once' });
  const [first, again, other] = [await publish(secret), await publish(secret), await publish(`${secret}!`)];
  assert.deepEqual([again.id === first.id, other.id === first.id], [true, false]);
});

test('half a character is refused with and without encryption, and affects no other message', async (t) => {
  for (const [ada, topic, error] of [
    [client(t), 'secret/halves', TypeError],
    [client(t, null), 'plain/halves', { code: 'INVALID_ARGUMENT' }],
  ]) {
    const [half, inJson] = [ada.publish(topic, '\ud83d'), ada.publish(topic, ['\ud83d'])];
    await assert.rejects(half, error);
    assert.deepEqual((await ada.message((await inJson).id)).body, ['\ud83d']);
  }
});

test('the outbox stores only sealed text, and shows the application plain text', async (t) => {
  const storage = memoryStorage();
  const stored = t.mock.method(storage, 'setItem');
  const writer = await server.token({ scope: 'messages:read messages:write:secret/outbox' });
  const offline = connect({
    url: server.url,
    token: writer,
    encryption: sealing,
    fetch: () => Promise.reject(new Error()),
  });
  const first = offline.outbox({ storage });
  const changes = [];
  const note = ({ state, message }) => changes.push([state, message.body]);
  first.watch(note);
  await Promise.all([first.publish('secret/outbox', { secret }), first.publish('secret/forbidden', secret)]);
  assert.partialDeepStrictEqual(await first.waiting(), [{ body: { secret } }, { body: secret }]);
  offline.close();
  assert.equal(stored.mock.callCount(), 2);
  assert.ok(!JSON.stringify(stored.mock.calls.map((call) => call.arguments)).includes(secret));

  const ada = client(t, {}, writer);
  const refused = [];
  const second = ada.outbox({ storage, onRefused: ({ body }) => void refused.push(body) });
  second.watch(note);
  await second.flushed();
  await until('all changes are reported', () => changes.length === 4);
  assert.deepEqual(refused, [secret]);
  assert.deepEqual(changes, [
    ['waiting', { secret }],
    ['waiting', secret],
    ['sent', { secret }],
    ['refused', secret],
  ]);
  assert.deepEqual((await ada.messages('secret/outbox')).messages[0].body, { secret });
});

test("progress and result are sealed with the job's key, up to their limits", async (t) => {
  const keyId = 'k'.repeat(64);
  const callers = client(t, { keys: { [keyId]: keys.old }, keyId }).queue('secret/jobs');
  const workers = client(t, { keys: { ...keys, [keyId]: keys.old } }).queue('secret/jobs');
  const [progress, result] = [secret.padEnd(640 - 2), secret.padEnd(40 * 1024 - 2)];
  const seen = Promise.withResolvers();
  const stop = work(workers, async (job) => {
    assert.deepEqual([job.body, job.text], [{ secret }, JSON.stringify({ secret })]);
    assert.throws(() => job.progress(`${progress}!`), RangeError);
    const reporting = setInterval(() => job.progress(progress), 50);
    await seen.promise.finally(() => clearInterval(reporting));
    return result;
  });
  const job = await callers.add({ secret });
  const outsiders = client(t, null).queue('secret/jobs').job(job.id);
  try {
    for await (const status of job.updates()) {
      assert.equal(status.reason, undefined);
      if (status.progress === progress) break;
    }
    assert.match((await outsiders.status()).progress, /^gv1:/);
  } finally {
    seen.resolve();
  }
  assert.equal(await job.result(), result);
  assert.match(await outsiders.result(), /^gv1:/);
  await assert.rejects(client(t).queue('secret/jobs').job(job.id).result(), { name: 'JobFailed', message: /no key/ });
  await stop();
});

test('a dead letter and its reason are sealed, open under their other topic, and can be redriven', async (t) => {
  const ada = client(t, { topics: ['secret/failing'] });
  const queue = ada.queue('audit');
  await queue.define({ topics: ['secret/failing'] });
  let isBroken = true;
  const stop = work(queue, ({ body }) => {
    if (isBroken) throw new JobRejected(`${body} ${'🩺'.repeat(100)}`);
    return body;
  });
  const job = await queue.add(secret, { topic: 'secret/failing' });
  const reason = new RegExp(`^${secret} (🩺)+$`, 'u');
  await assert.rejects(job.result(), { state: 'dead', reason });
  const letter = await until('it is a dead letter', async () => (await queue.deadLetters()).deadLetters[0]);
  assert.equal(letter.text, secret);
  assert.match(letter.reason, reason);
  const stacks = ['queue', 'stacks', 'audit', job.id, '--json', '--url', server.url, '--token', token];
  const { stack } = await until('its stack is stored', async () => JSON.parse((await command(...stacks)).stdout)[0]);
  assert.match(await sealing.openStack('audit', stack), new RegExp(`${secret}.*\\n +at .*encryption\\.long\\.test`));
  await assert.rejects(sealing.openStack('other', stack), { reason: 'wrong-key' });
  assert.equal((await ada.messages('audit.dead')).messages[0].body, secret);
  const [unreadable] = (await client(t, { keys: {}, keyId: undefined }).queue('audit').deadLetters()).deadLetters;
  assert.deepEqual([unreadable.text, unreadable.error.reason], ['', 'missing-key']);

  isBroken = false;
  assert.equal(await (await queue.redrive(letter.id)).result(), secret);
  await stop();
});

test('a worker gets neither ciphertext nor plain text from an outsider, and the job fails', async (t) => {
  const cases = [
    ['secret/no-key', client(t), client(t, { keys: { new: keys.new }, keyId: 'new' }), /no key with the id old/],
    ['secret/no-option', client(t), client(t, null), /The job is encrypted/],
    ['secret/plain', client(t, null), client(t), /found plain text/],
  ];
  const check = async ([group, caller, worker, reason]) => {
    await caller.queue(group).define({ maxAttempts: 1 });
    const handle = t.mock.fn();
    const stop = work(worker.queue(group), handle);
    await assert.rejects((await caller.queue(group).add('job')).result(), { state: 'dead', reason });
    await stop();
    assert.equal(handle.mock.callCount(), 0);
  };
  await Promise.all(cases.map(check));
});

test('a result in plain text is not taken for that of an encrypted job', async (t) => {
  const stop = work(client(t, null).queue('secret/forged'), () => 'forged', { keepSealed: true });
  const job = await client(t).queue('secret/forged').add(secret);
  await assert.rejects(job.result(), { state: 'done', reason: /found plain text/ });
  await stop();
});

test('a webhook carries sealed text, which its receiver opens', async (t) => {
  const ada = client(t);
  await until('the endpoint has its group', () =>
    ada
      .queue('webhooks/clinic')
      .inspect()
      .catch(() => undefined),
  );
  await ada.publish('secret/hook', { secret });
  const [topic, text] = await until('the webhook arrives', () => webhooks[0]);
  assert.deepEqual(await sealing.open(topic, text), { body: { secret }, contentType: 'application/json' });
});

test('the schema of the manual keeps out plain text', async (t) => {
  const schema = /The schema `(.*?)`/.exec(
    await readFile(new URL('../../../docs/how-to/encryption.md', import.meta.url), 'utf8'),
  )[1];
  await using directory = await temporaryFolder();
  const file = join(directory.path, 'sealed.json');
  await writeFile(file, schema);
  await command('schema', 'set', 'secret/checked', file, '--data-dir', server.dataDir);
  await client(t).publish('secret/checked', secret);
  await assert.rejects(client(t, null).publish('secret/checked', { a: 1 }), { code: 'SCHEMA_MISMATCH' });
});

test('the example of the manual runs, and its function opens the message with node:crypto alone', async (t) => {
  const program = example
    .replace("'grapevine/client'", `'${import.meta.resolve('@grapevine/client/connect.ts')}'`)
    .replace("'grapevine/encryption'", `'${import.meta.resolve('@grapevine/client/encryption/encryption.ts')}'`);
  const env = { KEY: keys.new.toBase64(), GATEWAY: server.url, TOKEN: token };
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program], { env });
  assert.equal(stdout, '{ pulse: 62 }\n');

  const { openBody } = await import(`data:text/javascript,${encodeURIComponent(opener)}`);
  const [{ body }] = (await client(t, null).messages('patients/ada')).messages;
  const { contentType, content } = openBody({ '2027-01': keys.new }, 'patients/ada', body);
  assert.deepEqual([contentType, `${content}`], ['application/json', '{"pulse":62}']);
});

test('the proof of an encrypted message is valid, also for the command line and as a receipt', async (t) => {
  const ada = client(t);
  const { id } = await ada.publish('secret/proven', { secret }, { key: 'k' });
  const [message, proof] = [await ada.message(id), await ada.proof(id)];
  assert.equal(verifyMessageProof(proof, { message: message.sealed }).valid, true);

  await using directory = await temporaryFolder();
  const receipt = join(directory.path, 'receipt.json');
  for (const flag of ['--save', '--receipt']) {
    assert.equal((await command('verify', id, flag, receipt, '--data-dir', server.dataDir)).ending, 0);
  }
  assert.deepEqual(JSON.parse(await readFile(receipt, 'utf8')).entry, proof.entry);
});

test('no file of the cluster has an encrypted text, although they have plain ones', async (t) => {
  const ada = client(t);
  await ada.publish('secret/disk', secret);
  await ada.publish('plain/disk', 'a-public-notice');
  const entries = await readdir(server.dataDir, { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
  const holders = { 'a-public-notice': [], [secret]: [], [btoa(secret)]: [] };
  for (const path of paths) {
    // A node replaces some files while it runs.
    const content = await readFile(path).catch(() => '');
    for (const [text, files] of Object.entries(holders)) if (content.includes(text)) files.push(path);
  }
  assert.notDeepEqual(holders['a-public-notice'], []);
  assert.deepEqual([...holders[secret], ...holders[btoa(secret)]], []);
});
