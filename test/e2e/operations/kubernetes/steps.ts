/** What an operator does by docs/how-to/containers.md. Each step also checks that it has had its effect. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { root } from '../../../../tools/runner/test-files.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { untilRootsEqual } from '../../node-api.ts';
import { codeFor } from '../several-machines/manual.ts';
import type { Installation } from './installation.ts';
import { deadlineMs, secretSyncSeconds } from './kubernetes.ts';

/** The tag of the image of this checkout. */
export const currentTag = 'current';

export async function upgrade(installation: Installation): Promise<void> {
  await installation.takeManifests(root, currentTag);
  await apply(installation);
  const images = await installation.kubernetes.get('pods', '.items[*].spec.containers[*].image');
  assert.deepEqual(new Set(images.split(' ').map((image) => image.split(':')[1])), new Set([currentTag]));
}

/** Adds a retention rule, about which old and new nodes disagree for a while. Also speeds up `changeKeys`. */
export async function changeConfiguration(installation: Installation): Promise<void> {
  const url = `${await installation.gatewayUrl()}/mobile/v1/topics/metrics/messages`;
  const token = await installation.operatorToken();
  const count = async () => ((await request(url, { token })).body as { items: unknown[] }).items.length;
  await installation.run('bin/grapevine.js publish metrics 17 --acks 2');
  await until('the message can be read', async () => (await count()) === 1, deadlineMs);
  await installation.edit('grapevine.yaml', ['node', 'retention'], [{ topics: 'metrics', maxAgeSeconds: 1 }]);
  // The same ratio as between the shipped value and the kubelet's default.
  await installation.edit('grapevine.yaml', ['secrets', 'rotateAfterMs'], 4 * secretSyncSeconds * 1_000);
  await apply(installation);
  await until('the new rule erases the message', async () => (await count()) === 0, deadlineMs);
}

/** Replaces both keys between the services, and adds an API key. */
export async function changeKeys(installation: Installation): Promise<void> {
  const withOldKey = await installation.nodes();
  const token = (await installation.run(`bin/${codeFor('add an API key').replace('grapevine', '$&.js')}`)).trim();
  await installation.run('for key in cluster edge; do openssl rand -base64 32 > deployment/secrets/$key.key; done');
  await installation.follow('Change keys and API keys');
  for (const node of withOldKey) {
    const refuses = async () => (await node.raw('/v1/root')).status === 401;
    await slowlyUntil(`${node.name} refuses the old key`, refuses);
  }
  await untilRootsEqual(await installation.nodes(), deadlineMs);
  const { status } = await request(`${await installation.gatewayUrl()}/mobile/v1/topics/chat/messages`, { token });
  assert.equal(status, 200);
}

/** The disk of a voter disappears, and its process dies. */
export async function loseVolume(installation: Installation): Promise<void> {
  const { kubernetes } = installation;
  const volume = () => kubernetes.get('persistentvolumeclaim/data-node-1', '.spec.volumeName');
  const lost = await volume();
  await rm(await kubernetes.get(`persistentvolume/${lost}`, '.spec.local.path'), { recursive: true, maxRetries: 10 });
  await kubernetes.kill('node-1');
  await installation.checkUntil('node-1 is missed', ({ passed, output }) => !passed && /^node-1 +dead/m.test(output));
  await installation.follow('Replace a lost volume');
  assert.notEqual(await volume(), lost);
}

/** Adds a node and a BFF, and removes them again. */
export async function scale(installation: Installation): Promise<void> {
  const setReplicas = async (nodes: number, bffs: number): Promise<void> => {
    await installation.edit('nodes.yaml', ['spec', 'replicas'], nodes);
    await installation.edit('bff-mobile.yaml', ['spec', 'replicas'], bffs);
  };
  await setReplicas(4, 3);
  await apply(installation);
  await installation.checkUntil('node-3 is a member', ({ passed, output }) => passed && /^node-3 +alive/m.test(output));
  await setReplicas(3, 2);
  await installation.follow('Change the number of nodes');
  await untilOldPodsHaveEnded(installation);
  await installation.checkUntil('node-3 is forgotten', ({ passed, output }) => passed && !/^node-3/m.test(output));
}

async function apply(installation: Installation): Promise<void> {
  await installation.follow('Change the configuration');
  await untilOldPodsHaveEnded(installation);
}

/** They outlast a rollout, and clients must not notice their end either. */
async function untilOldPodsHaveEnded(installation: Installation): Promise<void> {
  const haveEnded = async () =>
    (await installation.kubernetes.get('pods', '.items[*].metadata.deletionTimestamp')) === '';
  await slowlyUntil('the old pods have ended', haveEnded);
}

/** For waits of minutes, in which ten checks a second would take CPU time from the cluster. */
async function slowlyUntil(what: string, condition: () => Promise<boolean>): Promise<void> {
  await until(what, async () => (await condition()) || delay(2_000, false), deadlineMs);
}
