import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { fakeGateway, runCommand, sendJson, sendProblem } from '../command.fixture.ts';

const info = { pattern: 'orders/*', version: 3, author: 'ann', at: '2026-12-23T12:00:00.000Z' };
const order = { type: 'object', required: ['crates'] };

/** Runs `schema` against a gateway that accepts everything. Returns the requests as `METHOD path body`. */
async function schema(args, options = {}) {
  await using gateway = await fakeGateway(({ method, path }, response) => {
    if (method === 'DELETE') return response.writeHead(204).end();
    if (path === '/mobile/v1/schemas') return sendJson(response, 200, { items: [info] });
    if (method === 'GET') return sendJson(response, 200, order);
    sendJson(response, 200, { ...info, heldBy: 2, token: 'AQ', warnings: options.warnings });
  });
  const result = await runCommand(['schema', ...args, ...gateway.target], options);
  const requests = gateway.requests.map(({ method, path, body }) => [method, path, body]);
  return { ...result, requests };
}

test('sends a schema as people save it', async () => {
  const json = JSON.stringify(order, undefined, 2).replaceAll('\n', '\r\n');
  const yaml = 'type: object # an order\r\nrequired:\r\n  - crates\r\n';
  const files = {
    'plain.json': json,
    'marked.json': `\ufeff${json}`,
    'utf-16.json': Buffer.from(`\ufeff${json}`, 'utf16le'),
    'plain.yaml': yaml,
    'marked.yml': `\ufeff${yaml}`,
  };
  await using directory = await temporaryFolder();
  for (const [name, content] of Object.entries(files)) {
    writeFileSync(join(directory.path, name), content);
    const { code, stdout, requests } = await schema([
      'set',
      'orders/*',
      join(directory.path, name),
      '--force',
      '--acks',
      '2',
    ]);
    assert.deepEqual(requests, [['PUT', '/mobile/v1/schemas/orders%2F*?force=true&acks=2', order]], name);
    assert.deepEqual([code, stdout], [0, 'Version 3 of the schema for orders/* is on 2 nodes.\n']);
  }
});

test('names the line of a mistake, and sends nothing', async () => {
  const { code, stderr, requests } = await schema(['set', 'a', '-'], { stdin: ['type: object\nrequired: [a\n'] });
  assert.deepEqual([code, requests], [1, []]);
  assert.match(stderr, /standard input, line 3, column 1: /);
  await using directory = await temporaryFolder();
  const commented = join(directory.path, 'order.json');
  writeFileSync(commented, '// an order\n{"type": "object"}');
  assert.match((await schema(['set', 'a', commented])).stderr, /order\.json: Unexpected token '\/'/);
  assert.match((await schema(['set', 'a', 'no-such-file.json'])).stderr, /cannot read no-such-file\.json: ENOENT/);
});

test('lists, prints, checks and removes schemas', async () => {
  const list = await schema(['list']);
  assert.match(list.stdout, /^pattern +version +set by +at\norders\/\* +3 +ann +2026-12-23T12:00:00.000Z\n$/);
  assert.deepEqual(JSON.parse((await schema(['list', '--json'])).stdout), [info]);
  assert.deepEqual(JSON.parse((await schema(['get', 'orders/eu'])).stdout), order);
  const check = await schema(['check', 'orders/eu', '-'], { stdin: ['{"crates": 4}'] });
  assert.deepEqual(check.requests, [['POST', '/mobile/v1/schemas/orders%2Feu/check', { body: '{"crates": 4}' }]]);
  assert.equal(check.stdout, 'The message matches the schema for orders/*, version 3.\n');
  assert.deepEqual((await schema(['remove', 'orders/*'])).requests, [
    ['DELETE', '/mobile/v1/schemas/orders%2F*', undefined],
  ]);
});

test('says how to set a schema that is not compatible', async () => {
  await using gateway = await fakeGateway((_request, response) =>
    sendProblem(response, 409, 'SCHEMA_INCOMPATIBLE', '/crates may not match "minimum":2.'),
  );
  const { code, stderr } = await runCommand(['schema', 'set', 'a', '-', ...gateway.target], { stdin: ['true'] });
  assert.equal(code, 1);
  assert.match(stderr, /"minimum":2\. Add --force .*\[SCHEMA_INCOMPATIBLE\]/);
});

test('checks the same body that publish would send', async () => {
  const body = '\ufeff{"crates": 4}\r\n';
  const { requests } = await schema(['check', 'a', '-'], { stdin: [body] });
  assert.deepEqual(requests[0][2], { body });
});

test('refuses a file whose values would change silently', async () => {
  const mistakes = [
    ['enum: [*.example.org]', /line 1, column 8: this alias has no anchor/],
    ['{"type": "object",\n "type": "array"}', /line 2, column 2: Map keys must be unique/],
  ];
  for (const [text, message] of mistakes) {
    const { code, stderr, requests } = await schema(['set', 'a', '-'], { stdin: [text] });
    assert.deepEqual([code, requests], [1, []]);
    assert.match(stderr, message);
  }
});

test('prints the warnings about a schema', async () => {
  const { code, stderr } = await schema(['set', 'a', '-'], { stdin: ['{}'], warnings: ['/a: unknown.'] });
  assert.deepEqual([code, stderr], [0, 'grapevine: warning: /a: unknown.\n']);
});
