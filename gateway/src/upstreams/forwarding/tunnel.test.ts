import assert from 'node:assert/strict';
import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Tunnel } from './tunnel.ts';

test('a closed tunnel forwards nothing from its client, even while it waits for the end of a frame', async () => {
  const [client, clientSide] = duplexPair();
  const [upstream, upstreamSide] = duplexPair();
  const tunnel = new Tunnel(clientSide, upstreamSide);
  const forwarded: string[] = [];
  upstream.on('data', (chunk) => forwarded.push(String(chunk)));
  client.write('before');
  upstream.write(Uint8Array.of(0x81, 100));
  await once(client, 'data');
  tunnel.close();
  client.write('after');
  await turn();
  assert.deepEqual(forwarded, ['before']);
});
