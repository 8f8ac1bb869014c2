/** The services work with the commands, files and variables that containers get on Kubernetes and with Compose. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { parseEnv, promisify } from 'node:util';
import { root } from '../../../tools/runner/test-files.ts';
import { readContainers, readImageVariables } from '../../deploy/manifests.ts';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { DnsServer } from '../../fixtures/servers/dns-server.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { request } from '../clients.ts';
import { grapevine, spawnGrapevine } from '../command.ts';

/**
 * Starts a service. `ready` resolves when it logs that it listens; `output` has all that it has printed, to explain a
 * failure.
 */
function startService(name, args, environment) {
  const { child, ended } = spawnGrapevine(args, environment);
  const output = [];
  const ready = new Promise<void>((resolve, reject) => {
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (line) => {
        output.push(line);
        if (line.includes('"msg":"ready"')) resolve();
      });
    }
    ended.then(() => reject(new Error(`${name} ended before it was ready:\n${output.join('\n')}`)), reject);
  });
  return { name, child, ended, ready, output };
}

/** Services that call the gateway with a key of their own. */
const keyScopes = {
  webhooks: 'messages:read queues:work:webhooks/*',
  bridge: 'messages:read messages:write queues:work:bridge/*',
};

test('the services on Kubernetes form a cluster with the keys of `grapevine init`, and pass the check', async () => {
  await using directory = await temporaryFolder();
  const deployment = join(directory.path, 'deployment');
  const { stderr } = await grapevine('init', '--nodes', 'localhost', '--out', deployment);
  assert.equal(stderr, '');
  for (const [name, scope] of Object.entries(keyScopes)) {
    const { stdout } = await grapevine('api-key', '--data-dir', deployment, '--subject', name, '--scope', scope);
    await writeFile(join(deployment, `secrets/${name}.key`), stdout);
  }
  await using dns = await DnsServer.open();
  dns.zone = new Map(['nodes', 'bff-web', 'bff-mobile', 'bff-service'].map((name) => [name, ['127.0.0.1']]));
  const ports = {
    node: await lastingPort(),
    'bff-web': await lastingPort(),
    'bff-mobile': await lastingPort(),
    'bff-service': await lastingPort(),
    webhooks: await lastingPort(),
    bridge: await lastingPort(),
  };
  const servers = JSON.stringify([dns.address]);
  const seeds = JSON.stringify([`http://127.0.0.1:${ports.node}`]);
  const gateway = await lastingPort();
  const admin = await lastingPort();
  /** What differs here: all services share one address and the system's DNS, and there is one node. */
  const differences = {
    GRAPEVINE_NODE__HOST: '127.0.0.1',
    GRAPEVINE_NODE__HTTP_PORT: `${ports.node}`,
    GRAPEVINE_NODE__UDP_PORT: `${await lastingPort()}`,
    GRAPEVINE_NODE__DATA_DIR: join(directory.path, 'data'),
    GRAPEVINE_NODE__REGISTRY__SERVERS: servers,
    GRAPEVINE_NODE__QUEUES__VOTERS: '[node-0]',
    GRAPEVINE_BFF_WEB__GATEWAY_METRICS__PORT: `${admin}`,
    GRAPEVINE_BFF_WEB__GATEWAY_METRICS__SERVERS: servers,
    GRAPEVINE_BFF_WEB__HOST: '127.0.0.1',
    GRAPEVINE_BFF_WEB__PORT: `${ports['bff-web']}`,
    GRAPEVINE_BFF_WEB__SEEDS: seeds,
    GRAPEVINE_BFF_MOBILE__HOST: '127.0.0.1',
    GRAPEVINE_BFF_MOBILE__PORT: `${ports['bff-mobile']}`,
    GRAPEVINE_BFF_MOBILE__SEEDS: seeds,
    GRAPEVINE_BFF_SERVICE__HOST: '127.0.0.1',
    GRAPEVINE_BFF_SERVICE__PORT: `${ports['bff-service']}`,
    GRAPEVINE_BFF_SERVICE__SEEDS: seeds,
    GRAPEVINE_GATEWAY__HOST: '127.0.0.1',
    GRAPEVINE_GATEWAY__PORT: `${gateway}`,
    GRAPEVINE_GATEWAY__ADMIN_HOST: '127.0.0.1',
    GRAPEVINE_GATEWAY__ADMIN_PORT: `${admin}`,
    GRAPEVINE_GATEWAY__UPSTREAMS__WEB__PORT: `${ports['bff-web']}`,
    GRAPEVINE_GATEWAY__UPSTREAMS__WEB__SERVERS: servers,
    GRAPEVINE_GATEWAY__UPSTREAMS__MOBILE__PORT: `${ports['bff-mobile']}`,
    GRAPEVINE_GATEWAY__UPSTREAMS__MOBILE__SERVERS: servers,
    GRAPEVINE_GATEWAY__UPSTREAMS__SERVICE__PORT: `${ports['bff-service']}`,
    GRAPEVINE_GATEWAY__UPSTREAMS__SERVICE__SERVERS: servers,
    GRAPEVINE_WEBHOOKS__HOST: '127.0.0.1',
    GRAPEVINE_WEBHOOKS__PORT: `${ports.webhooks}`,
    GRAPEVINE_WEBHOOKS__GATEWAY: `http://127.0.0.1:${gateway}`,
    GRAPEVINE_BRIDGE__HOST: '127.0.0.1',
    GRAPEVINE_BRIDGE__PORT: `${ports.bridge}`,
    GRAPEVINE_BRIDGE__GATEWAY: `http://127.0.0.1:${gateway}`,
  };
  const services = [];
  try {
    for (const { name, args = [], env = [], files, probes, livenessProbe } of readContainers()) {
      const config = join(directory.path, name);
      await mkdir(config);
      await copyFile(join(root, 'deploy/kubernetes/grapevine.yaml'), join(config, 'grapevine.yaml'));
      for (const file of files) await copyFile(join(deployment, 'secrets', file), join(config, file));
      // The only variable without a value is the name of the pod.
      const variables = Object.fromEntries(env.map((variable) => [variable.name, variable.value ?? `${name}-0`]));
      const service = startService(
        name,
        args.map((arg) => (arg === '/etc/grapevine' ? config : arg)),
        { ...readImageVariables(), ...variables, ...differences },
      );
      services.push(service);
      await service.ready;
      const port = { gateway, ...ports }[name];
      for (const path of probes) {
        await until(`${name} responds at ${path}`, async () => (await fetch(`http://127.0.0.1:${port}${path}`)).ok);
      }
      const [program, ...words] = livenessProbe.exec?.command.map((word) => word.replace(':9080', `:${admin}`)) ?? [];
      if (program !== undefined) await promisify(execFile)(program, words);
    }
    const { GRAPEVINE_TOKEN: token } = parseEnv(await readFile(join(deployment, 'operator.env'), 'utf8'));
    const url = `http://127.0.0.1:${gateway}/mobile/v1/topics/hello/messages`;
    const published = await request(url, { token, json: { body: 'Hi' } });
    assert.equal(published.status, 201);
    const { status, body } = await request(url, { token });
    assert.partialDeepStrictEqual({ status, body }, { status: 200, body: { items: [{ body: 'Hi' }] } });
    // Kubernetes lists only gateways that are ready, so bff-web has started without this name.
    dns.zone.set('gateway-metrics', ['127.0.0.1']);
    await until(
      'the check passes',
      async () => {
        const { ending, stdout } = await grapevine(
          'status',
          '--check',
          '--url',
          `http://127.0.0.1:${gateway}`,
          '--token',
          token,
        );
        assert.equal(ending, 0, stdout);
        return true;
      },
      90_000,
    );
  } finally {
    for (const { child } of services.reverse()) child.kill('SIGTERM');
    await Promise.all(services.map(({ ended }) => ended));
  }
  for (const { name, ended, output } of services) {
    assert.equal(await ended, 0, `${name} stops without an error:\n${output.join('\n')}`);
  }
});
