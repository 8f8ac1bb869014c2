/** The configuration for nginx in docs/how-to/reverse-proxy.md, with all kinds of requests. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { after, before, test } from 'node:test';
import { createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { Messages } from '@grapevine/bff-service/generated/grapevine/v1/messages_pb.ts';
import { createClient as createSubscriber } from 'graphql-ws';
import { Agent, request } from 'undici';
import { WebSocket } from 'ws';
import { CertificateAuthority } from '../../../fixtures/certificates.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { startDocumentedNginx } from './documented-nginx.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let url: string;
let ca: Buffer;

before(async () => {
  const { path } = resources.use(await temporaryFolder());
  const authority = new CertificateAuthority(path, 'authority');
  const { certFile, keyFile } = authority.issue('proxy');
  ca = await readFile(authority.caFile);
  const environment = { GRAPEVINE_GATEWAY__IP_ACCESS__TRUSTED_PROXIES: '["127.0.0.1"]' };
  cluster = resources.adopt(
    await startCluster({ dataDir: join(path, 'data'), single: true, environment }),
    stopCluster,
  );
  const proxy = await startDocumentedNginx(path, { certFile, keyFile }, cluster.gateway);
  resources.defer(() => void proxy.child.kill());
  url = `https://127.0.0.1:${proxy.port}`;
});

test('serves pages, event streams, WebSockets and gRPC', async () => {
  const dispatcher = new Agent({ connect: { ca } });
  resources.defer(() => dispatcher.close());
  const headers = { authorization: `Bearer ${cluster.tokens.operator}`, 'content-type': 'application/json' };
  const publish = async (text: string): Promise<string> => {
    const topic = `${url}/mobile/v1/topics/proxy%2Fa/messages`;
    const response = await request(topic, {
      dispatcher,
      method: 'POST',
      headers,
      body: JSON.stringify({ body: text }),
    });
    assert.equal(response.statusCode, 201);
    return (await response.body.json()).token;
  };
  const since = await publish('earlier');
  const query = `subscription { messageAdded(topic: "proxy/a", since: "${since}") { message { body } } }`;

  const stream = await request(`${url}/web/graphql`, {
    dispatcher,
    method: 'POST',
    headers: { ...headers, accept: 'text/event-stream' },
    body: JSON.stringify({ query }),
  });
  class TrustingSocket extends WebSocket {
    constructor(address: string, protocol: string) {
      super(address, [protocol, `bearer.${cluster.tokens.web}`], { ca });
    }
  }
  const subscriber = createSubscriber({ url: `${url}/web/graphql`, webSocketImpl: TrustingSocket });
  resources.defer(() => subscriber.dispose());
  const received = subscriber.iterate({ query })[Symbol.asyncIterator]();
  const first = received.next();
  await publish('hello');

  let events = '';
  for await (const chunk of stream.body) {
    events += chunk;
    if (events.includes('hello')) break;
  }
  assert.match(events, /event: next/);
  assert.equal((await first).value.data.messageAdded.message.body, 'hello');

  const service = createClient(Messages, createGrpcTransport({ baseUrl: url, nodeOptions: { ca } }));
  const { messages } = await service.list({ topic: 'proxy/a' }, { headers });
  assert.deepEqual(
    messages.map((message) => message.body),
    ['earlier', 'hello'],
  );

  // Together larger than any single request may be.
  const drafts = Array.from({ length: 15 }, () => ({ message: { topic: 'proxy/b', body: 'x'.repeat(200_000) } }));
  let published = 0;
  for await (const { result } of service.publishStream(Readable.from(drafts), { headers })) {
    assert.equal(result.case, 'published');
    published++;
  }
  assert.equal(published, drafts.length);
});
