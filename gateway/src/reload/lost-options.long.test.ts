import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { Registry } from '@prometheus-io/client';
import { ConfigReload } from './config-reload.ts';

const directory = mkdtempSync(join(tmpdir(), 'grapevine-lost-options-'));
after(() => rmSync(directory, { recursive: true }));
const file = join(directory, 'grapevine.yaml');

const text = `gateway:
  upstreams: {web: ['http://10.0.0.1:81']}
  auth:
    apiKeysFile: keys.json
    revocationsFile: revoked.json
    issuer: https://issuer.example
  rateLimit:
    principal: {perSecond: 5, burst: 5}
  cache: {maxEntries: 5}
  routes:
    - {name: web, path: /web/**, upstream: web, scopes: {read: cluster:admin, write: cluster:admin}}
  ipAccess:
    deny: [192.0.2.0/24, 198.51.100.0/24]
`;

/** Returns the configuration after the file contained each of `texts` in turn, and the problems of the last reload. */
async function outcomeOf(...texts: readonly string[]): Promise<{ current: Config; refused: string }> {
  const [first = ''] = texts;
  writeFileSync(file, first);
  const sources = { file, environment: {} };
  const logger = createLogger({ name: 'test', level: 'silent' });
  const options = { sources, config: loadConfig(sources), clock: systemClock, logger, metrics: new Registry() };
  const reload = new ConfigReload({ ...options, apply: async () => {} });
  for (const next of texts.slice(1)) {
    writeFileSync(file, next);
    await reload.reload().catch(() => {});
  }
  const problems = reload.status().refused?.problems ?? [];
  return { current: reload.current, refused: problems.map(({ place, message }) => `${place}: ${message}`).join('\n') };
}

test('a file that is emptied changes nothing', async () => {
  const { gateway } = (await outcomeOf(text)).current;
  for (const empty of ['', '\n \n', '# gone\n', '{}\n', 'gateway: {}\n']) {
    const { current, refused } = await outcomeOf(text, empty);
    assert.deepEqual(current.gateway, gateway, JSON.stringify(empty));
    assert.notEqual(refused, '', JSON.stringify(empty));
  }
});

test('a truncated file never removes a protection', async () => {
  const { gateway } = (await outcomeOf(text)).current;
  for (let length = 0; length < text.length - 1; length++) {
    const { current } = await outcomeOf(text, text.slice(0, length));
    assert.deepEqual({ ...current.gateway, cache: gateway.cache }, gateway, `cut off after ${length} characters`);
  }
});

test('every option that protects callers stays until another value is written', async () => {
  const without = (pattern: RegExp): string => `# edited\n${text.replace(pattern, '')}`;
  const cases: [RegExp, string][] = [
    [/ +revocationsFile.*\n/, 'gateway.auth.revocationsFile'],
    [/ +apiKeysFile.*\n/, 'gateway.auth.apiKeysFile'],
    [/ +issuer.*\n/, 'gateway.auth.issuer'],
    [/ +rateLimit:\n.*\n/, 'gateway.rateLimit.principal'],
    [/ +routes:\n.*\n/, 'gateway.routes'],
    [/ +ipAccess:\n.*\n/, 'gateway.ipAccess'],
    [/ +upstreams.*\n/, 'gateway.upstreams.web'],
  ];
  for (const [pattern, option] of cases) {
    const { refused } = await outcomeOf(text, without(pattern));
    assert.ok(refused.startsWith(`${option}: is missing from the configuration`), `${option}: ${refused}`);
  }
  const { current, refused } = await outcomeOf(text, without(/ +cache.*\n/).replace(/deny: .*/, 'deny: []'));
  assert.equal(refused, '');
  assert.deepEqual(current.gateway.ipAccess.deny, []);
  assert.equal(current.gateway.cache.maxEntries, 10_000);
});

test('the required claims of an issuer stay until others are written, or the issuer is removed', async () => {
  const withClaims = (claims?: object): string => {
    const issuers = claims && { id: { issuer: 'https://id.example', audience: 'a', claims } };
    return JSON.stringify({ gateway: { auth: { issuers } } });
  };
  const before = withClaims({ require: { azp: 'shop', hd: 'example.org' } });
  const { refused } = await outcomeOf(before, withClaims({}));
  assert.match(refused, /^gateway\.auth\.issuers\.id\.claims\.require: is missing/);
  for (const claims of [{ require: { azp: 'shop' } }, { require: {} }, undefined]) {
    assert.equal((await outcomeOf(before, withClaims(claims))).refused, '');
  }
});

test('the principals of an issuer keep their names, however many reloads lie between', async () => {
  const id = { issuer: 'https://id.example', audience: 'a' };
  const main = { issuer: 'grapevine' };
  const lastRefusal = async (...auths: object[]): Promise<string> =>
    (await outcomeOf(...auths.map((auth) => JSON.stringify({ gateway: { auth: { ...main, ...auth } } })))).refused;
  const customer = { issuers: { customer: id } };
  const customers = { issuers: { customers: id } };
  const renamings = [
    [customer, customers],
    [customer, {}, customers],
    [{}, customer, { issuers: { customer: { ...id, issuer: 'https://other.example' } } }, customers],
    [customer, { issuer: id.issuer }],
    [{ issuer: id.issuer }, customer],
    [customer, { issuers: { customer: { ...id, claims: { subject: 'email' } } } }],
    [{ issuer: id.issuer }, { issuer: id.issuer, claims: { subject: 'email' } }],
  ];
  for (const auths of renamings) {
    assert.match(await lastRefusal(...auths), /principals of https:\/\/id\.example/, JSON.stringify(auths));
  }
  assert.equal(await lastRefusal(customer, {}, customer), '');
  assert.equal(await lastRefusal({}, { issuers: { customer: { ...id, audience: [] } } }, customers), '');

  const requiring = (require: object) => ({ issuers: { customer: { ...id, claims: { require } } } });
  assert.match(
    await lastRefusal(requiring({ hd: 'example.org' }), {}, customer),
    /customer\.claims\.require: is missing/,
  );
  assert.equal(await lastRefusal(requiring({ hd: 'example.org' }), {}, requiring({}), customer), '');
});

test('a grant or a required claim can be taken from the list of the main issuer', async () => {
  const withClaims = (claims: object): string => JSON.stringify({ gateway: { auth: { claims } } });
  const before = withClaims({ require: { azp: 'shop' }, grants: { role: { admin: ['cluster:admin'] } } });
  assert.equal((await outcomeOf(before, withClaims({ require: {}, grants: {} }))).refused, '');
  assert.match((await outcomeOf(before, withClaims({ grants: {} }))).refused, /^gateway\.auth\.claims/);
});

test('the upstream of a BFF can change to any other form, but does not lose its scheme', async () => {
  const refusal = async (...webs: object[]): Promise<string> =>
    (await outcomeOf(...webs.map((web) => JSON.stringify({ gateway: { upstreams: { web } } })))).refused;
  const list = ['http://10.0.0.1:81'];
  const dns = { kind: 'dns', name: 'web.example' };
  const forms = [dns, { ...dns, port: 81 }, dns, { kind: 'file', path: 'web' }, dns, { instances: dns }, dns, list];
  for (const [index, next] of forms.slice(1).entries()) {
    assert.equal(await refusal(forms[index], next), '', JSON.stringify([forms[index], next]));
  }
  assert.match(await refusal({ ...dns, scheme: 'https' }, dns), /^gateway\.upstreams\.web: is missing/);
});
