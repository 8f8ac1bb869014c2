import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { UnsecuredJWT } from 'jose';
import { temporaryFolder } from '../../../test/fixtures/temporary-folder.ts';
import { fakeGateway, runCommand, sendJson, sendProblem } from './command.fixture.ts';

test('a token that expires before the load ends is reported before any request', async () => {
  await using gateway = await fakeGateway((_request, response) => response.end());
  await using out = await temporaryFolder();
  const token = new UnsecuredJWT({}).setExpirationTime('1h').encode();
  for (const load of [['--duration=2h'], ['--duration=10m', '--ramp', '--max-p99=9']]) {
    const flags = ['--target', gateway.url, '--token', token, '--out', out.path];
    const { code, stderr } = await runCommand(['load', ...flags, ...load]);
    assert.equal(code, 2);
    assert.match(stderr, /the token expires in \d+ s, but the load takes up to \d+ s\. .*token --ttl \dh/);
  }
  assert.deepEqual(gateway.requests, []);
});

test('the report names the limit that refused the load, and a run whose checks could not run does not pass', async () => {
  let publishes = 0;
  await using gateway = await fakeGateway(({ method, path }, response) => {
    if (path === '/web/graphql') sendProblem(response, 403, 'FORBIDDEN', 'No.');
    else if (method === 'GET') sendProblem(response, 401, 'UNAUTHENTICATED', 'Expired.');
    else if (++publishes <= 1 || publishes % 2 === 1) sendJson(response, 201, { id: 'id' });
    else sendProblem(response, 429, 'RATE_LIMITED', 'Too many requests from this principal.');
  });
  await using out = await temporaryFolder();
  const [profile, tokens] = [join(out.path, 'profile.yaml'), join(out.path, 'tokens.txt')];
  await writeFile(profile, 'mix: { mobile publish: 1 }\ntopics: [{ name: news }]');
  await writeFile(tokens, '\uFEFF# users\r\nada\r\n\r\nbob\r\n');
  const flags = ['--url', gateway.url, '--user-tokens', tokens, '--profile', profile, '--out', out.path];
  const { code, stdout } = await runCommand(['load', ...flags, '--rate=60', '--duration=1s', '--max-error-rate=1']);
  assert.equal(code, 1, stdout);
  assert.match(
    stdout,
    /^A limit refused \d\d\.\d\d % of the requests \(RATE_LIMITED\).*gateway\.rateLimit\.principal/m,
  );
  assert.match(stdout, /^– no acknowledged message is lost: not checked: /m);
  assert.doesNotMatch(stdout, /✘/);
  assert.match(
    await readFile(join(out.path, 'load-report.html'), 'utf8'),
    /Some checks could not run.*A limit refused/s,
  );
  const senders = new Set(gateway.requests.map(({ headers }) => headers.authorization));
  assert.deepEqual(senders, new Set(['Bearer ada', 'Bearer bob']));
});

test('a wrong option ends with 64, and in `npm run load` with 2', async () => {
  for (const args of [['--fast'], ['--rate=0']]) {
    assert.equal((await runCommand(['load', ...args])).code, 64);
    assert.equal((await runCommand(['load', ...args], { env: { npm_lifecycle_event: 'load' } })).code, 2);
  }
});

test('a token that may only compare roots measures no convergence, instead of a failed one', async () => {
  const cluster = { nodes: [{ name: 'a', root: 'a' }], consistency: { verdict: 'equal' } };
  const items = [];
  await using gateway = await fakeGateway(({ method, path, body }, response) => {
    if (path === '/web/graphql' && body.query.startsWith('mutation')) sendProblem(response, 403, 'FORBIDDEN', 'No.');
    else if (path === '/web/graphql') sendJson(response, 200, { data: { cluster } });
    else if (method === 'GET') sendJson(response, 200, { items, next: null });
    else sendJson(response, 201, { id: `${items.push(body)}` });
  });
  await using out = await temporaryFolder();
  const [profile, tokens] = [join(out.path, 'profile.yaml'), join(out.path, 'tokens.txt')];
  await writeFile(profile, 'mix: { mobile publish: 1 }\ntopics: [{ name: news }]');
  await writeFile(tokens, 'ada');
  const flags = [...gateway.target, '--user-tokens', tokens, '--profile', profile, '--out', out.path];
  const { code, stdout } = await runCommand(['load', ...flags, '--rate=1', '--duration=1s']);
  assert.equal(code, 0, stdout);
  assert.doesNotMatch(stdout, /not confirmed/);
});
