import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { noGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { checkoutProgram } from '../../../../bin/package/checkout-programs.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { maxWaitVariable, patientWaitMs } from '../../../fixtures/patient-wait.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import type { Cluster } from '../../cluster.ts';
import { BffProcess } from '../read-your-writes/bff-process.ts';

/** Starts another bff-web for a cluster, and a gateway that uses only this one. */
export async function startSecondEdge(resources: AsyncDisposableStack, { dataDir, nodes, tokens }: Cluster) {
  const secret = (name: string): string => join(dataDir, 'secrets', name);
  const keys = { edgeKeyFile: secret('edge.key'), clusterKeyFile: secret('cluster.key') };
  const bff = resources.use(await BffProcess.start('bff-web', { ...keys, seeds: nodes.map(({ http }) => http) }));
  const port = await lastingPort();
  const env = {
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
    [maxWaitVariable]: `${patientWaitMs}`,
    GRAPEVINE_SECRETS__EDGE_KEY_FILE: keys.edgeKeyFile,
    GRAPEVINE_GATEWAY__AUTH__JWKS_FILE: secret('jwks.json'),
    GRAPEVINE_GATEWAY__PORT: String(port),
    GRAPEVINE_GATEWAY__ADMIN_PORT: '0',
    GRAPEVINE_GATEWAY__WORKERS: '1',
    GRAPEVINE_GATEWAY__UPSTREAMS__WEB: JSON.stringify([bff.url]),
    GRAPEVINE_GATEWAY__UPSTREAMS__MOBILE: JSON.stringify([`http://127.0.0.1:${await lastingPort()}`]),
  };
  const child = spawn(process.execPath, [noGeneratedCode, checkoutProgram('gateway/src/main')], {
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const ended = once(child, 'exit');
  resources.defer(async () => void (child.kill('SIGKILL') && (await ended)));
  const gateway = `http://127.0.0.1:${port}`;
  const ping = { token: tokens.web, json: { query: '{ __typename }' } };
  await until(
    'the second gateway responds',
    async () => (await request(`${gateway}/web/graphql`, ping)).status === 200,
  );
  return { gateway, killBff: () => bff[Symbol.asyncDispose]() };
}
