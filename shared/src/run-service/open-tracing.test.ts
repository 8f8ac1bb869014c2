import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { openTracing } from './open-tracing.ts';

test('a collector that does not take the last spans is no failure of the stop', async (t) => {
  const collector = createServer((_request, response) => response.writeHead(500).end()).listen(0, '127.0.0.1');
  t.after(() => collector.close());
  await once(collector, 'listening');
  const endpoint = `http://127.0.0.1:${collector.address().port}/v1/traces`;
  const warnings: string[] = [];
  const logger = { warn: (_members, message) => warnings.push(message) };
  const tracing = await openTracing({ endpoint, ratio: 1 }, { name: 'test', instance: 'test' }, logger);
  tracing.begin('a request', 'server', undefined).end();
  await tracing.stop();
  assert.ok(warnings.includes('could not export traces'));
});

test('spans have the attributes in OTEL_RESOURCE_ATTRIBUTES, and keep the name of their service', async (t) => {
  process.env.OTEL_RESOURCE_ATTRIBUTES = 'region=eu,service.name=other';
  t.after(() => delete process.env.OTEL_RESOURCE_ATTRIBUTES);
  let attributes = [];
  await using collector = createServer(async (request, response) => {
    ({ attributes } = JSON.parse(await text(request)).resourceSpans[0].resource);
    response.setHeader('connection', 'close').end('{}');
  });
  await once(collector.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${collector.address().port}/v1/traces`;
  const tracing = await openTracing({ endpoint, ratio: 1 }, { name: 'test', instance: 'a' }, { warn: assert.fail });
  tracing.begin('a request', 'server', undefined).end();
  await tracing.stop();
  const found = Object.fromEntries(attributes.map(({ key, value }) => [key, value.stringValue]));
  assert.partialDeepStrictEqual(found, { region: 'eu', 'service.name': 'test' });
});
