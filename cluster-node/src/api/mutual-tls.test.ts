import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { MutualTls, type TlsFiles } from '@grapevine/shared/http/mutual-tls.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { nodeSigner, peerAccess, vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { PeerClient } from '../reconciliation/peers/peer-client.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let ours: CertificateAuthority;
let foreign: CertificateAuthority;
let node: TestNode;

async function tlsOf(files: TlsFiles): Promise<MutualTls> {
  const tls = await MutualTls.open({ files, logger: recordingLog().log });
  resources.defer(() => tls.stop());
  return tls;
}

before(async () => {
  const { path } = resources.use(await temporaryFolder());
  ours = new CertificateAuthority(path, 'ours');
  foreign = new CertificateAuthority(path, 'foreign');
  node = resources.use(await TestNode.start({ tls: await tlsOf(ours.issue('node-1')) }));
});

interface Caller {
  readonly cert?: string;
  readonly key?: string;
}

/** Returns the status of a response to a client that trusts the node's authority. */
async function statusFor(path: string, caller: Caller, headers: Record<string, string> = {}): Promise<number> {
  const options = { ...caller, ca: readFileSync(ours.caFile, 'utf8'), headers, agent: false } as const;
  return new Promise((resolve, reject) => {
    get(`${node.url}${path}`, options, (response) => {
      text(response).then(() => resolve(response.statusCode ?? 0), reject);
    }).on('error', reject);
  });
}

function shown({ certFile, keyFile }: TlsFiles): Caller {
  return { cert: readFileSync(certFile, 'utf8'), key: readFileSync(keyFile, 'utf8') };
}

test('the API requires an identity and a certificate of the authority, health and metrics do not', async () => {
  const own = shown(ours.issue('bff-web'));
  const stranger = shown(foreign.issue('bff-web'));
  assert.equal(await statusFor('/v1/root', own, vouched()), 200);
  assert.equal(await statusFor('/v1/root', own), 401);
  assert.equal(await statusFor('/v1/root', {}, vouched()), 401);
  assert.equal(await statusFor('/v1/root', stranger, vouched()), 401);
  for (const path of ['/healthz', '/readyz', '/metrics']) assert.equal(await statusFor(path, {}), 200, path);
});

test('a plain HTTP request gets no response', async () => {
  await assert.rejects(fetch(node.url.replace('https', 'http'), { headers: vouched() }));
});

test('nodes and BFFs can call it with their certificates', async () => {
  const tls = await tlsOf(ours.issue('caller'));
  const access = { ...peerAccess, fetch: tls.fetch };
  const peer = new PeerClient({ name: 'node-1', http: node.url }, access, AbortSignal.timeout(10_000));
  assert.equal((await peer.heads()).node, 'node-1');
  const options = { name: 'test', signer: nodeSigner, clock: systemClock, random: systemRandom };
  const client = new ClusterClient({ ...options, seeds: [node.url], tls, requestTimeoutMs: 10_000 });
  resources.defer(() => client.stop());
  const caller = { identity: { subject: 'ada', scopes: ['messages:write', 'messages:read'] } } as const;
  const { results } = await client.publish(caller, { messages: [{ topic: 'a', body: 'x' }] });
  assert.equal((await client.message(caller, results[0]?.id ?? ''))?.body, 'x');
});
