/** What the tests of rolling upgrades share: the cluster at the start, and the checks after each step. */
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { grapevine } from '../../command.ts';
import {
  controlJobs,
  limitGroup,
  postAndRevoke,
  publishAndRead,
  replicateAndErase,
  type Target,
  tryPresence,
  untilBffsRespond,
  useGrpc,
  useLibrary,
  useWebSocket,
  workOnQueue,
} from './features.ts';
import { MixedCluster } from './mixed-cluster.ts';

/**
 * Deadline for one feature on a busy machine, in milliseconds: a subscription that misses a message would wait for
 * ever.
 */
const checkMs = 90_000;
export const nodes = ['node-1', 'node-2', 'node-3'];
export const bffs = ['bff-web', 'bff-mobile', 'bff-service'];

export interface Upgrade {
  readonly dataDir: string;
  readonly cluster: MixedCluster;
  readonly target: Target;
  readonly libraries: { readonly old: Grapevine; readonly new: Grapevine };
  /** Returns a further client of the released library. */
  connectOld(options?: Partial<Parameters<typeof connect>[0]>): Grapevine;
}

/** Starts all processes from the checkout `released`. Disposing of `resources` ends them and closes all clients. */
export async function startReleased(
  resources: AsyncDisposableStack,
  released: string,
  settings: Readonly<Record<string, string>> = {},
): Promise<Upgrade> {
  const dataDir = resources.use(await temporaryFolder()).path;
  const cluster = resources.use(await MixedCluster.create(dataDir));
  for (const layer of [nodes, bffs, ['gateway']])
    await Promise.all(layer.map((name) => cluster.run(name, released, settings)));
  const allScopes = scopes.join(' ');
  const { stdout } = await grapevine('token', '--subject', 'operator', '--scope', allScopes, '--data-dir', dataDir);
  const target = { gateway: cluster.gateway, token: stdout.trim(), nodes: cluster.nodes };
  const options = { url: target.gateway, token: target.token };
  const releasedLibrary: { connect: typeof connect } = await import(join(released, 'client/src/connect.ts'));
  const closing = (library: Grapevine): Grapevine => resources.adopt(library, () => library.close());
  const connectOld: Upgrade['connectOld'] = (more) => closing(releasedLibrary.connect({ ...options, ...more }));
  return { dataDir, cluster, target, libraries: { old: connectOld(), new: closing(connect(options)) }, connectOld };
}

/** Uses each feature in a subtest of `t`, with topics that only this step has. */
export async function checkFeatures(t: TestContext, upgrade: Upgrade, step: number): Promise<void> {
  const { target, dataDir, libraries } = upgrade;
  await untilBffsRespond(target);
  const check = (what: string, use: (topic: string) => Promise<void>) =>
    t.test(`${t.name}: ${what}`, { timeout: checkMs }, () => use(`step-${step}/${what.replaceAll(' ', '-')}`));
  await check('REST and GraphQL', (topic) => publishAndRead(target, topic));
  await check('WebSocket', (topic) => useWebSocket(target, topic));
  await check('gRPC', (topic) => useGrpc(target, topic));
  await check('replication and erasure', (topic) => replicateAndErase(target, topic));
  await check('presence', (topic) => tryPresence(libraries.new, topic));
  await check('an end user', (topic) => postAndRevoke(target, dataDir, topic));
  await check('limits of a group', (topic) => limitGroup(target, libraries.new, topic));
  await check('control of jobs', (topic) => controlJobs(libraries.new, topic));
  for (const [age, library] of Object.entries(libraries)) {
    await check(`the ${age} library`, (topic) => useLibrary(library, topic));
    await check(`a queue of the ${age} library`, (topic) => workOnQueue(library, topic));
  }
}
