import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdir, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { auditLogs } from '@grapevine/shared/audit/audit-logs.ts';
import type { AuditState } from '@grapevine/shared/verifier/audit/report.ts';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { withoutRateLimits } from '../../../bench/publish-path/default-cluster.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevineWithin } from '../../command.ts';
import { type NodeApi, nodeApis, untilRootsEqual } from '../../node-api.ts';

/** The journal and the reserve take half of it. */
const diskBytes = 48 * 2 ** 20;
const body = 'x'.repeat(5_000);
/** Messages of one round. All but the first are published together. */
const roundMessages = 32;
/** At most 1.3 MB a second, so that the disks have room for the seconds in which a restarted node erases nothing. */
const roundMs = 125;
/** Longer than a restart and an audit take on a busy machine. */
const pruneAfterSeconds = 60;
const deadlineMs = 5 * 60_000;
const nodeNames = ['node-1', 'node-2', 'node-3'];
const environment = {
  ...withoutRateLimits,
  GRAPEVINE_NODE__PRUNE_AFTER_SECONDS: `${pruneAfterSeconds}`,
  GRAPEVINE_NODE__RETENTION: JSON.stringify([
    { topics: 'events', maxAgeSeconds: 1 },
    // A job has to outlast the restart of its group's owner.
    { topics: 'jobs', maxAgeSeconds: 60 },
  ]),
};

/**
 * Publishes `times` the size of their disks to three nodes, in messages and jobs, while it kills one after the other
 * and audits them. Then adds a node. It mounts the disks, so it needs a mount namespace of its own.
 */
export async function outlastSmallDisks(times: number, report: (line: string) => void): Promise<void> {
  await using cleanUp = new AsyncDisposableStack();
  const { path: dataDir } = cleanUp.use(await temporaryFolder());
  const disks = nodeNames.map((name) => join(dataDir, name));
  for (const disk of disks) {
    await mkdir(disk);
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${diskBytes},mode=700`, 'none', disk]);
    cleanUp.defer(() => void execFileSync('umount', [disk]));
  }
  const cluster = cleanUp.adopt(await startCluster({ dataDir, environment }), stopCluster);
  const client = cleanUp.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (one) => one.close());
  const rounds = Math.ceil((times * diskBytes) / (roundMessages * body.length));
  const stage = { kills: true, audits: true };
  const write = async () => {
    try {
      const written = await writeHistory(client, rounds);
      stage.kills = false;
      const isPruned = async (api: NodeApi) => (await api.raw(`/v1/messages/${written.expired}`)).status === 404;
      for (const api of nodeApis(cluster)) await until(`${api.name} has pruned`, () => isPruned(api), deadlineMs);
      return written;
    } finally {
      stage.audits = false;
    }
  };
  const [{ kept, jobs }, { state, audits, kills }] = await Promise.all([write(), killAndAudit(cluster, client, stage)]);
  report(`published  ${rounds * roundMessages} messages of ${body.length} B, and ${jobs} jobs with results`);
  report(`survived   ${kills} kills and ${audits} audits`);
  await untilRootsEqual(nodeApis(cluster), deadlineMs);
  const used = await Promise.all(disks.map(async (disk) => diskBytes - (await diskSpaceLeft(disk))));
  report(`disks      ${used.map((bytes) => (bytes / 2 ** 20).toFixed(1)).join(', ')} of ${diskBytes / 2 ** 20} MiB`);
  assert.deepEqual(
    await cluster.logLinesWith(/"level":"fatal"|disk is full|DISK_FULL|corrupted|set messages aside/),
    [],
  );
  await cluster.stop();

  const larger = cleanUp.adopt(await startCluster({ dataDir, environment, nodes: 4 }), stopCluster);
  await untilRootsEqual(nodeApis(larger), deadlineMs);
  for (const api of nodeApis(larger)) {
    for (const id of kept) {
      const proof: unknown = JSON.parse((await api.raw(`/v1/messages/${id}/proof`)).text);
      assert.ok(verifyMessageProof(proof, { message: { id, body: 'contract' }, state }).valid, `${id} at ${api.name}`);
    }
  }
  await larger.stop();
  const { ending, stdout } = await grapevineWithin(deadlineMs, 'fsck', dataDir);
  assert.equal(ending, 0, stdout);
  report(`verified   ${kept.length} kept messages at each node and at a new one; fsck finds nothing`);
}

async function diskSpaceLeft(path: string): Promise<number> {
  const { bfree, bsize } = await statfs(path);
  return bfree * bsize;
}

/** About one message in a thousand is kept for ever. `expired` is the id of the first message. */
async function writeHistory(client: Grapevine, rounds: number) {
  const queue = client.queue('jobs');
  await queue.define({});
  const stop = new AbortController();
  const working = queue.work(() => 'done', { signal: stop.signal });
  const { id: expired } = await client.publish('events', body);
  const [kept, results]: [string[], Promise<unknown>[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    const paced = pause(roundMs);
    await client.publish('events', body);
    await Promise.all(Array.from({ length: roundMessages - 1 }, () => client.publish('events', body)));
    if (round % 32 === 16) kept.push((await client.publish('kept', 'contract')).id);
    if (round % 4 === 0 && round >= 16)
      results.push((await queue.add('job')).result().catch((error: unknown) => error));
    await paced;
  }
  assert.deepEqual(new Set(await Promise.all(results)), new Set(['done']));
  stop.abort();
  await working;
  return { kept, jobs: results.length, expired };
}

/** Audits every few seconds. A restarted node may be missing or behind for a moment; nothing else may be found. */
async function killAndAudit(cluster: Cluster, client: Grapevine, stage: Readonly<Record<'kills' | 'audits', boolean>>) {
  let state: AuditState | undefined;
  let [audits, kills] = [0, 0];
  while (stage.audits) {
    const report = await auditLogs(client.audit, { state, nowMs: Date.now() });
    assert.ok(!['failed', 'pruned'].includes(report.verdict), JSON.stringify(report.findings));
    state = report.state;
    await pause(3_000);
    if (report.verdict !== 'passed') continue;
    if (audits++ % 10 === 0 && stage.kills) await cluster.killAndAwait(`node-${(kills++ % nodeNames.length) + 1}`);
  }
  assert.ok(audits > kills, 'no audit has passed after a kill');
  return { state, audits, kills };
}
