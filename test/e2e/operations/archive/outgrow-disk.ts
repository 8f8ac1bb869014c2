import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { cpuMicroseconds } from '../../../bench/process-cost.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { NatsServer } from '../../../fixtures/servers/nats-server.ts';
import { S3Server } from '../../../fixtures/servers/s3-server.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { grapevineWithin } from '../../command.ts';
import { type NodeApi, untilRootsEqual } from '../../node-api.ts';
import { NodeFamily, type NodeProcess } from '../../node-process.ts';
import { archiveEnvironment } from './archive-environment.ts';

export interface Sizes {
  /** The disk of each node. Its database may use four fifths of it. */
  readonly diskBytes: number;
  /** The bodies of all messages together. */
  readonly historyBytes: number;
  readonly bodyBytes: number;
  readonly nodes: number;
  /** The number of NATS servers, each of which stores the whole archive, or one server of S3. */
  readonly servers: number | 's3';
}

const topic = 'history';
const prefix = 'history/';
/** Number of messages whose proofs are verified. */
const proofs = 200;
/** Bytes of bodies in one request. */
const batchBytes = 512 * 1024;
/** Requests that publish at the same time. */
const publishers = 4;
/** Time between two looks at the disks, in milliseconds. */
const lookMs = 200;
/** Generous, for any single step of a long run on a busy machine. */
const deadlineMs = 5 * 60_000;
/** How fast the archive is checked at least, on a busy machine. */
const slowestBytesPerMs = 5_000;

/**
 * Publishes a history to nodes that have no room for it, without pauses unless a disk is full, while they move it to an
 * archive. Then kills one of its servers if there are several, reads the whole history from one node, compares every
 * byte, verifies proofs as browsers do, and checks the archive. In S3, it also erases a message and alters an object.
 * Calls `report` after each step.
 */
export async function outgrowDisk(sizes: Sizes, report: (line: string) => void): Promise<void> {
  const { diskBytes, historyBytes, bodyBytes } = sizes;
  const count = Math.ceil(historyBytes / bodyBytes);
  await using cleanUp = new AsyncDisposableStack();
  const s3 = sizes.servers === 's3' ? cleanUp.use(await S3Server.start()) : undefined;
  const servers = sizes.servers === 's3' ? [] : await NatsServer.startCluster(sizes.servers);
  for (const server of servers) cleanUp.use(server);
  const directory = cleanUp.use(await temporaryFolder());
  const archive = {
    ...(s3 === undefined
      ? { servers: servers.map(({ address }) => address), replicas: servers.length }
      : { s3: { endpoint: s3.endpoint, bucket: 'test', prefix } }),
    maxDiskBytes: Math.floor(diskBytes * 0.8),
  };
  const environment = archiveEnvironment(archive);
  const basePort = await freeBasePort(sizes.nodes);
  const family = cleanUp.use(await NodeFamily.create({ dataDir: directory.path, basePort, environment }));
  const nodes: NodeProcess[] = [];
  for (let number = 1; number <= sizes.nodes; number++) nodes.push(await family.start(number));
  const apis = nodes.map((node) => node.api);
  const [node] = nodes;
  assert.ok(node !== undefined);
  const { api } = node;
  const usage = (): string => {
    const seconds = (pids: readonly number[]): string =>
      `${(pids.reduce((sum, pid) => sum + cpuMicroseconds(pid), 0) / 1e6).toFixed(1)} s`;
    const [ofNodes, ofServers] = [nodes, s3 === undefined ? servers : [s3]].map((all) =>
      seconds(all.flatMap(({ pid }) => pid ?? [])),
    );
    return `CPU time so far: nodes ${ofNodes}, archive ${ofServers}, this program ${seconds([process.pid])}`;
  };

  const disks = new Disks(
    apis,
    apis.map((_, i) => family.folder(i + 1)),
    diskBytes,
  );
  const watching = disks.watch();
  const published = stopwatch();
  let next = 0;
  let waitedMs = 0;
  const batch = Math.max(1, Math.min(limits.publishBatch, Math.floor(batchBytes / bodyBytes)));
  const publish = async (): Promise<void> => {
    while (next < count) {
      const first = next;
      next = Math.min(count, first + batch);
      const numbers = Array.from({ length: next - first }, (_, i) => first + i);
      const startedMs = performance.now();
      while (disks.areFull) await pause(lookMs);
      waitedMs += performance.now() - startedMs;
      const messages = numbers.map((number) => ({ topic, body: bodyOf(number, bodyBytes) }));
      await api.publish({ messages }, deadlineMs);
    }
  };
  await Promise.all(Array.from({ length: publishers }, publish));
  const took = published();
  await untilRootsEqual(apis, deadlineMs);
  await until(
    'the nodes have removed bodies',
    async () => (await Promise.all(apis.map(usedBytes))).every((used) => used <= archive.maxDiskBytes),
    deadlineMs,
  );
  disks.stop();
  await watching;
  const waited = (waitedMs / publishers / 1_000).toFixed(1);
  report(
    `published  ${count} messages of ${bodyBytes} bytes to ${sizes.nodes} nodes in ${took}, ${waited} s of these with full disks`,
  );
  report(
    `disks      ${megabytes(disks.mostBytes)} of ${megabytes(diskBytes)} at most, ${megabytes(await usedBytes(api))} in use now`,
  );
  report(usage());

  if (servers.length > 1) await servers[0]?.kill();
  const reading = stopwatch();
  let [read, bytes] = [0, 0];
  const seen = new Uint8Array(count);
  const ids: string[] = [];
  // As clients do, it repeats a read that fails while the other servers take over.
  for await (const { id, body } of api.walk(topic, (load) => until('a page of the history', load, deadlineMs))) {
    const number = Number.parseInt(body, 10);
    assert.equal(body, bodyOf(number, bodyBytes));
    assert.equal(seen[number], 0);
    seen[number] = 1;
    if (read % Math.ceil(count / proofs) === 0) ids.push(id);
    read += 1;
    bytes += body.length;
  }
  assert.equal(read, count);
  const without = servers.length > 1 ? `, with one of ${servers.length} NATS servers killed` : '';
  report(`read       ${megabytes(bytes)} from node-1 in ${reading()}${without}`);

  for (const id of ids) {
    const { status, text } = await api.raw(`/v1/messages/${id}/proof`);
    assert.equal(status, 200, text);
    const proven = verifyMessageProof(JSON.parse(text));
    assert.ok(proven.valid && proven.entry !== undefined, text);
  }
  report(`verified   the proofs of ${ids.length} messages`);
  report(usage());

  // The oldest messages have left the disks.
  const [toErase, toAlter] = await api.messages(ids.slice(0, 2));
  assert.ok(toErase && toAlter);
  if (s3 !== undefined) {
    assert.equal((await s3.objectsWith(prefix, toErase.body)).length, 1);
    await api.erase([toErase.id]);
    const isGone = async () => (await s3.objectsWith(prefix, toErase.body)).length === 0;
    await until('no object has the erased text', isGone, deadlineMs);
    report('erased     a message, whose text is in no object');
  }

  for (const one of nodes) await one.end('SIGTERM');
  const config = join(directory.path, 'grapevine.yaml');
  await writeFile(config, JSON.stringify({ archive }));
  const command = ['fsck', '--archive', '--config', config, family.folder(1)];
  const fsck = () => grapevineWithin(deadlineMs + historyBytes / slowestBytesPerMs, ...command);
  const { ending, stdout, stderr } = await fsck();
  assert.equal(ending, 0, stdout + stderr);
  report('checked    every object of the archive with grapevine fsck');
  if (s3 === undefined) return;

  const [object] = await s3.objectsWith(prefix, toAlter.body);
  assert.ok(object !== undefined);
  object.bytes.write('!', object.bytes.indexOf(toAlter.body));
  await s3.overwrite(object.key, object.bytes);
  assert.match((await fsck()).stdout, /problems: 1\).*of the archive lacks one body .*grapevine erase [0-9a-f]{64}/s);
  const restarted = (await family.start(1)).api;
  const isRefused = async () =>
    (await restarted.raw(`/v1/messages?ids=${toAlter.id}`)).text.includes('has other bytes');
  await until('the node refuses the altered body', isRefused, deadlineMs);
  report('altered    one byte of an object, which fsck and a read detect');
}

/** The disks of the nodes, as large as a test wants them to be. */
class Disks {
  /** The most that any data directory has taken, in bytes. */
  mostBytes = 0;
  areFull = false;
  readonly #apis: readonly NodeApi[];
  readonly #directories: readonly string[];
  readonly #bytes: number;
  #isStopped = false;

  constructor(apis: readonly NodeApi[], directories: readonly string[], bytes: number) {
    this.#apis = apis;
    this.#directories = directories;
    this.#bytes = bytes;
  }

  async watch(): Promise<void> {
    while (!this.#isStopped) {
      const used = await until(
        'the nodes report what they use',
        () => Promise.all(this.#apis.map(usedBytes)),
        deadlineMs,
      );
      // What is on its way to the database needs room, too.
      this.areFull = used.some((one) => one > this.#bytes * 0.9);
      const sizes = await Promise.all(this.#directories.map(folderBytes));
      this.mostBytes = Math.max(this.mostBytes, ...sizes);
      await pause(lookMs);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }
}

async function folderBytes(path: string): Promise<number> {
  const files = await readdir(path, { recursive: true });
  // Files may have disappeared meanwhile.
  const sizes = files.map((file) =>
    stat(join(path, file)).then(
      ({ blocks }) => blocks * 512,
      () => 0,
    ),
  );
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}

async function usedBytes(api: NodeApi): Promise<number> {
  const found = [...(await api.metrics())].find(([name]) => name.startsWith('grapevine_database_used_bytes'));
  return found?.[1] ?? Number.NaN;
}

/** Text that cannot be compressed. */
const noise = createHash('shake256', { outputLength: 3 * 2 ** 20 })
  .update('history')
  .digest('base64url');

/** The number of the message, followed by a part of the noise that hardly any other message has. */
function bodyOf(number: number, length: number): string {
  const start = (number * 65_537) % (noise.length - length);
  return `${number} ${noise.slice(start, start + length)}`.slice(0, length);
}

function stopwatch(): () => string {
  const startedMs = performance.now();
  return () => `${((performance.now() - startedMs) / 1_000).toFixed(1)} s`;
}

function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}
