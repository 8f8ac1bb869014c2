import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { setDefaultCACertificates } from 'node:tls';
import { AcmeClient, CryptoKeyUtils } from '@fishballpkg/acme';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { newPrivateKey } from '@grapevine/shared/http/pem.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { startPebble } from '@grapevine/test/fixtures/servers/pebble.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Registry } from '@prometheus-io/client';
import { openHttpPort } from '../../http-port.ts';
import { certificateFileOf, certificatesIn } from './certificate-store.ts';
import { openCertifiedDomains } from './certified-domains.ts';
import { certificateId } from './renewal-info.ts';

const hourMs = 3_600_000;

/** Starts Pebble and a port for its challenges. `intercept` adds what other authorities do, and Pebble does not. */
async function setUp(t, pebbleOptions = {}, accountKey = newPrivateKey()) {
  const opened = new AsyncDisposableStack();
  t.after(() => opened.disposeAsync());
  const { path } = opened.use(await temporaryFolder());
  const httpPort = await lastingPort();
  const pebble = opened.use(await startPebble(path, ['a.test', 'b.test'], httpPort, pebbleOptions));
  setDefaultCACertificates([await readFile(pebble.caFile, 'utf8')]);
  const accountKeyFile = `${path}/account.key`;
  await writeFile(accountKeyFile, accountKey);
  const errors = [];
  const warnings = [];
  const clock = new ManualClock(Date.now());
  const logger = {
    info() {},
    warn: (line) => warnings.push(line),
    error: (line) => errors.push(line),
    child: () => logger,
  };
  const ports = { clock, logger, random: new SeededRandom(1), metrics: new Registry() };
  const acme = { domains: ['a.test'], directory: pebble.directory, folder: path, accountKeyFile };
  const { gateway } = configSchema.parse({ gateway: { httpPort, tls: { acme } } });
  await openHttpPort({ ...gateway, tls: { acme: { ...acme, domains: [] } } }, ports, opened);
  const open = async (name, options = {}) => {
    const config = { ...acme, folder: `${path}/${name}`, ...options };
    const { keep, certificates } = opened.use(await openCertifiedDomains(config, ports));
    const file = certificateFileOf(config);
    const stored = async () => certificatesIn(await readFile(file, 'utf8')).map(({ certificate }) => certificate);
    return { keep, file, stored, states: () => Array.from(certificates.values(), ({ state }) => state).join() };
  };
  const intercept = (respond) => {
    const send = globalThis.fetch;
    t.mock.method(globalThis, 'fetch', async (url, options) => {
      const encoded = JSON.parse(options?.body ?? '{}').payload;
      const payload = encoded && JSON.parse(Buffer.from(encoded, 'base64url'));
      return respond(new URL(url).pathname, () => send(url, options), payload);
    });
  };
  const runUntil = (condition, stepMs = 1_000) =>
    until(String(condition), async () => (await condition()) || clock.advance(stepMs));
  const ageTo = ({ validFromDate, validToDate }, share) =>
    clock.jumpWall(+validFromDate + share * (validToDate - validFromDate) - clock.wallMs());
  return { path, pebble, accountKeyFile, errors, warnings, clock, open, intercept, runUntil, ageTo };
}

const refusal = (status, headers = {}) => Response.json({ detail: 'not now' }, { status, headers });

test('a certificate for two domains stays in use; one is renewed although the other fails, slowly', async (t) => {
  const { path, pebble, accountKeyFile, errors, clock, open, runUntil, ageTo } = await setUp(t);
  const first = await open('first');
  first.keep(['dead.test', 'a.test']);
  await runUntil(() => first.states() === 'missing,valid' && errors.pop());
  first.keep([]);

  // This is how 0.6.0 has ordered and stored its certificate.
  const domains = ['a.test', 'b.test'];
  const keyPair = await CryptoKeyUtils.importKeyPairFromPemPrivateKey(await readFile(accountKeyFile, 'utf8'));
  const order = await (await (await AcmeClient.init(pebble.directory)).login({ keyPair })).createOrder({ domains });
  for (const one of order.authorizations) {
    if ((await one.fetch()).status === 'pending') await one.findChallenge('http-01').submit();
  }
  await order.pollStatus({ pollUntil: 'ready', interval: 50 });
  const { privateKey } = await CryptoKeyUtils.exportKeyPairToPem(await order.finalize());
  await order.pollStatus({ pollUntil: 'valid', interval: 50 });
  const oldFile = `${path}/second/127.0.0.1.pem`;
  const oldText = `${privateKey}\n${await order.getCertificate()}`;
  await mkdir(`${path}/second`);
  await writeFile(oldFile, oldText);
  const { keep, stored, states } = await open('second');
  const [old] = await stored();
  const names = async () => (await stored()).map(({ subjectAltName }) => subjectAltName);

  ageTo(old, 0.59);
  keep(domains);
  await runUntil(() => states() === 'valid,valid');
  assert.deepEqual(await names(), [old.subjectAltName]);
  pebble.zone.delete('b.test');
  // Pebble sometimes reuses a proof, even if it is told not to.
  const proof = order.authorizations.find(({ domain }) => domain === 'b.test');
  await (await order.account.jwsFetch(proof.url, { payload: { status: 'deactivated' } })).text();
  ageTo(old, 0.67);
  for (const [i, longest] of [20, 40, 80].entries()) {
    clock.advance((errors.at(-1)?.retryInMinutes ?? 1) * 60_000);
    const { domain, retryInMinutes, err } = await runUntil(() => errors[i]);
    assert.equal(domain, 'b.test');
    assert.ok(retryInMinutes >= longest / 2 && retryInMinutes < longest, `${retryInMinutes}`);
    assert.match(err.message, /a challenge has failed.*b\.test/);
  }
  await runUntil(async () => (await names()).length === 2);
  assert.deepEqual([states(), await names()], ['valid,failing', ['DNS:a.test', old.subjectAltName]]);

  pebble.zone.set('b.test', ['127.0.0.1']);
  clock.advance(2 * hourMs);
  await runUntil(() => states() === 'valid,valid', 5_000);
  assert.deepEqual((await names()).sort(), ['DNS:a.test', 'DNS:b.test']);
  assert.ok((await readFile(oldFile, 'utf8')) === oldText, 'the earlier file is only read');
});

test('a corrupted certificate is ordered again, and the others in its file stay', async (t) => {
  const { clock, open, runUntil } = await setUp(t);
  const { keep, file, stored, states } = await open('one');
  await writeFile(file, newPrivateKey().slice(0, 100));
  keep(['a.test', 'b.test']);
  await runUntil(() => states() === 'valid,valid');
  const [intact] = await stored();
  await writeFile(file, (await readFile(file, 'utf8')).slice(0, -300));
  assert.equal((await stored()).length, 1);
  clock.advance(hourMs);
  await runUntil(async () => (await stored()).length === 2);
  assert.equal((await stored())[1].serialNumber, intact.serialNumber);
});

test('gateways that are given the same order all get a certificate, without a failure', async (t) => {
  const { errors, open, intercept, runUntil } = await setUp(t);
  const allHaveOrdered = Promise.withResolvers();
  let [orders, shared, turn] = [0, undefined, Promise.resolve()];
  intercept(async (path, send) => {
    // Pebble would let two requests at the same moment both take a step.
    if (path !== '/order-plz') {
      turn = turn.then(send);
      return turn;
    }
    const response = await send();
    if (!response.ok || ++orders > 3) return response;
    shared ??= response.headers.get('location');
    if (orders === 3) allHaveOrdered.resolve();
    await allHaveOrdered.promise;
    return new Response(await response.text(), { headers: { location: shared } });
  });
  const gateways = await Promise.all(['x', 'y', 'z'].map((name) => open(name)));
  for (const { keep } of gateways) keep(['a.test']);
  await runUntil(() => gateways.every(({ states }) => states() === 'valid'));
  assert.deepEqual([errors, orders], [[], 5]);
});

test('each step waits as long as Retry-After says, and only a long wait is a failure', async (t) => {
  const { errors, clock, open, intercept, runUntil } = await setUp(t);
  const allowedAtMs = new Map();
  const early = [];
  intercept((path, send) => {
    if (path === '/dir' || path === '/nonce-plz') return send();
    if (clock.monotonicMs() < allowedAtMs.get(path)) early.push(path);
    if (allowedAtMs.has(path)) return send();
    const [status, seconds] = path === '/order-plz' ? [429, 34 * 3_600] : [503, 3];
    allowedAtMs.set(path, clock.monotonicMs() + seconds * 1_000);
    return refusal(status, { 'retry-after': `${seconds}` });
  });
  const { keep, states } = await open('one');
  keep(['a.test']);
  await runUntil(() => errors.length > 0);
  await runUntil(() => clock.monotonicMs() > 34 * hourMs, 4 * hourMs);
  await runUntil(() => states() === 'valid', 2_000);
  assert.deepEqual([early, errors.length, allowedAtMs.size], [[], 1, 7]);
});

test('a certificate is replaced when the authority says so, even if the order may not name it', async (t) => {
  const explanationURL = 'https://authority.test/incident';
  const { pebble, errors, warnings, clock, open, intercept, runUntil } = await setUp(t);
  const replaced = new Set();
  const asked = [];
  intercept(async (path, send, payload) => {
    const renewalInfo = new URL('/info', pebble.directory);
    if (path === '/dir') return Response.json({ ...(await (await send()).json()), renewalInfo });
    if (payload?.replaces) return replaced.add(payload.replaces) && refusal(409);
    if (!path.startsWith('/info/')) return send();
    asked.push(path);
    const year = asked.length === 2 ? 2000 : 2999;
    const suggestedWindow = { start: `${year}-01-01T00:00:00Z`, end: `${year}-01-02T00:00:00Z` };
    return Response.json({ suggestedWindow, explanationURL }, { headers: { 'retry-after': '120' } });
  });
  const { keep, stored, states } = await open('one');
  keep(['a.test']);
  await runUntil(() => states() === 'valid');
  const id = certificateId((await stored())[0]);
  clock.advance(hourMs);
  await runUntil(async () => certificateId((await stored())[0]) !== id, 10_000);
  assert.deepEqual([asked, [...replaced], errors], [[`/info/${id}`, `/info/${id}`], [id], []]);
  assert.deepEqual(warnings, [{ domain: 'a.test', explanation: explanationURL }]);
});

test('an authority that requires an external account refuses a gateway without one', async (t) => {
  const key = randomBytes(32).toString('base64url');
  const options = { externalAccountBindingRequired: true, externalAccountMACKeys: { ours: key } };
  const { path, errors, open, runUntil } = await setUp(t, options);
  const unbound = await open('unbound');
  unbound.keep(['a.test']);
  assert.match((await runUntil(() => errors[0])).err.message, /externalAccountRequired/);
  unbound.keep([]);
  const externalAccount = { keyId: 'ours', keyFile: `${path}/eab.key` };
  await writeFile(externalAccount.keyFile, `key: ${key}`);
  await assert.rejects(open('bound', { externalAccount }), { code: 'CONFIG_INVALID', message: /base64url/ });
  await writeFile(externalAccount.keyFile, `${key}\n`);
  const { keep, states } = await open('bound', { externalAccount });
  keep(['a.test']);
  await runUntil(() => states() === 'valid');
});

test('an account with an RSA key gets a certificate with one', async (t) => {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  const { open, runUntil } = await setUp(t, {}, privateKey.export({ type: 'pkcs1', format: 'pem' }));
  const { keep, stored, states } = await open('one');
  keep(['a.test']);
  await runUntil(() => states() === 'valid');
  assert.equal((await stored())[0].publicKey.asymmetricKeyType, 'rsa');
});

test('a domain that is removed and added again still has its certificate', async (t) => {
  const { open, runUntil } = await setUp(t);
  const { keep, stored, states } = await open('one');
  for (const domain of ['a.test', 'b.test', 'a.test']) {
    keep([domain]);
    await runUntil(() => states() === 'valid');
  }
  const names = (await stored()).map(({ subjectAltName }) => subjectAltName);
  assert.deepEqual(names, ['DNS:b.test', 'DNS:a.test']);
});

test('a certificate does not expire because Retry-After asks for years', async (t) => {
  const { errors, clock, open, intercept, runUntil } = await setUp(t);
  const { keep, stored, states } = await open('one');
  keep(['a.test']);
  await runUntil(() => states() === 'valid');
  intercept(() => refusal(503, { 'retry-after': '9'.repeat(400) }));
  const [{ validToDate }] = await stored();
  clock.jumpWall(validToDate - 48 * hourMs - clock.wallMs());
  clock.advance(hourMs);
  const { retryInMinutes } = await runUntil(() => errors[0]);
  assert.ok(retryInMinutes > 20 * 60 && retryInMinutes < 24 * 60, `${retryInMinutes}`);
});

test('orders become rarer if the authority calls each new certificate due', async (t) => {
  const { pebble, clock, open, intercept, runUntil } = await setUp(t);
  const askedAtMs = [];
  intercept(async (path, send) => {
    const renewalInfo = new URL('/info', pebble.directory);
    if (path === '/dir') return Response.json({ ...(await (await send()).json()), renewalInfo });
    if (!path.startsWith('/info/')) return send();
    askedAtMs.push(clock.monotonicMs());
    return Response.json({ suggestedWindow: { start: '2000-01-01T00:00:00Z', end: '2000-01-02T00:00:00Z' } });
  });
  const { keep, stored } = await open('one');
  const newest = async () => (await stored())[0]?.serialNumber;
  keep(['a.test']);
  let replaced: string | undefined;
  for (const [i, hours] of [1, 2, 4].entries()) {
    const beganMs = askedAtMs[i - 1] ?? 0;
    await runUntil(async () => (await newest()) !== replaced);
    replaced = await newest();
    await runUntil(() => askedAtMs[i], hourMs / 2);
    assert.ok(askedAtMs[i] - beganMs >= hours * hourMs, `a pause of ${hours} hours`);
  }
});

test('a chain that cannot be served, or that has more than certificates, is a failed order', async (t) => {
  const { path, errors, open, intercept, runUntil } = await setUp(t);
  const selfSigned = (bits, keyFile) => {
    const names = ['-subj', '/CN=a.test', '-addext', 'subjectAltName=DNS:a.test'];
    const args = ['req', '-x509', '-nodes', '-newkey', `rsa:${bits}`, '-keyout', keyFile, ...names];
    return execFileSync('openssl', args, { encoding: 'utf8', stdio: 'pipe' });
  };
  const faults = [
    [() => selfSigned(2_048, '-'), /expected only certificates/],
    [(chain) => chain + selfSigned(2_048, '-'), /expected only certificates/],
    [(chain) => chain + selfSigned(512, `${path}/weak.key`), /key too small/],
    [(chain) => chain.slice(chain.lastIndexOf('-----BEGIN')), /has issued a certificate for/],
  ];
  intercept(async (path, send) => {
    const response = await send();
    if (!path.startsWith('/certZ/') || !response.ok) return response;
    const [corruption] = faults[errors.length];
    return new Response(corruption(await response.text()));
  });
  for (const [i, [, reason]] of faults.entries()) {
    const { keep, stored } = await open(`gateway-${i}`);
    keep(['a.test']);
    const { err, retryInMinutes } = await runUntil(() => errors[i]);
    keep([]);
    assert.match(err.message, reason);
    assert.ok(retryInMinutes >= 10);
    assert.deepEqual(await stored(), []);
  }
});

test('a changed address reaches the account with the next order, which does not depend on that', async (t) => {
  const { errors, warnings, open, intercept, runUntil } = await setUp(t);
  const known = [];
  intercept(async (path, send, payload) => {
    if (path.startsWith('/my-account/') && payload.contact[0].includes('refused')) return refusal(400);
    const response = await send();
    if (path === '/sign-me-up' && response.ok) known.push(...(await response.clone().json()).contact);
    return response;
  });
  for (const [i, email] of ['old@a.test', 'new@a.test', 'refused@a.test', undefined, undefined].entries()) {
    const { keep, states } = await open(`gateway-${i}`, { email });
    keep(['a.test']);
    await runUntil(() => states() === 'valid');
  }
  assert.deepEqual(known, [...Array(2).fill('mailto:old@a.test'), ...Array(3).fill('mailto:new@a.test')]);
  assert.deepEqual([errors.length, warnings.length], [0, 1]);
});
