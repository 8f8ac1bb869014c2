import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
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
