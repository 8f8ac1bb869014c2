import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { requireFreePorts } from './ports.ts';

test('the error for a taken TCP port names the port, its use and the flag', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  try {
    await assert.rejects(requireFreePorts([{ protocol: 'tcp', host: '127.0.0.1', port, use: 'gateway' }]), {
      code: 'PORT_TAKEN',
      message: `TCP port ${port} on 127.0.0.1 (gateway) is already in use; move all ports: \`grapevine up --base-port PORT\``,
    });
  } finally {
    server.close();
  }
});

test('a taken UDP port is found although the TCP port is free', async () => {
  const port = await lastingPort();
  const socket = createSocket('udp4').bind(port, '127.0.0.1');
  await once(socket, 'listening');
  try {
    await requireFreePorts([{ protocol: 'tcp', host: '127.0.0.1', port, use: 'node-1' }]);
    await assert.rejects(
      requireFreePorts([{ protocol: 'udp', host: '127.0.0.1', port, use: 'node-1 gossip' }]),
      /UDP port \d+ on 127\.0\.0\.1 \(node-1 gossip\) is already in use/,
    );
  } finally {
    socket.close();
  }
});

test('an address of another machine is an error, not a crash', async () => {
  for (const protocol of ['tcp', 'udp'] as const) {
    await assert.rejects(
      requireFreePorts([{ protocol, host: '192.0.2.1', port: 9, use: 'gateway' }]),
      /cannot be opened \(EADDRNOTAVAIL\)|may not be opened/,
    );
  }
});
