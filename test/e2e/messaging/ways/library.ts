/** The methods of the client library that call a server. */
import { connect, type Grapevine, GrapevineError } from '@grapevine/client/connect.ts';
import { memoryStorage } from '@grapevine/client/publishing/memory-storage.fixture.ts';
import { type Call, type Entry, type Reply, replyOfStream, type Way } from './way.ts';

/** The values that the methods take. Each row gives those that its entries need. */
type Known = Readonly<
  Record<'topic' | 'group' | 'id' | 'body' | 'since' | 'node' | 'origin' | 'nonce' | 'subject', string> & {
    topics: string[];
    key?: string;
    newest?: string | null;
    idempotencyKey?: string;
    headers?: Record<string, string>;
    maxDepth?: number;
    paused?: boolean;
  }
>;
type Method = (grapevine: Grapevine, values: Known) => Promise<unknown> | AsyncIterable<unknown>;

const methods: Record<string, Method> = {
  publish: (client, values) => client.publish(values.topic, values.body, optionsIn(values)),
  publishIf: (client, values) =>
    client.publishIf(values.topic, values.body, { key: '', ...optionsIn(values), newest: values.newest ?? null }),
  update: (client, { topic, key = '', body }) => client.update(topic, key, () => body),
  async publishAll(client, values) {
    const [result] = await client.publishAll([{ topic: values.topic, body: values.body, ...optionsIn(values) }]);
    if (result?.error !== undefined) throw result.error;
    return result;
  },
  async outbox(client, values) {
    const { promise: refused, reject } = Promise.withResolvers();
    const outbox = client.outbox({ storage: memoryStorage(), onRefused: ({ error }) => reject(error) });
    await outbox.publish(values.topic, values.body, optionsIn(values));
    return Promise.race([refused, outbox.flushed()]);
  },
  subscribe: (client, { topics, since }) => client.subscribe(topics, { since }),
  erasures: (client, { topics, since }) => client.erasures(topics, { since }),
  messages: (client, { topic }) => client.messages(topic),
  state: async (client, { topic }) => [...(await client.state(topic)).messages],
  count: (client, { topic }) => client.count(topic),
  message: (client, { id }) => client.message(id),
  erase: (client, { id }) => client.erase(id),
  topics: (client) => client.topics(),
  proof: (client, { id }) => client.proof(id),
  signal: (client, { topic, body }) => client.signal(topic, body),
  signals: (client, { topic }) => client.signals(topic).ready,
  presence: async (client, { topic }) => void (await client.presence(topic)),
  revoke: (client, { subject }) => client.revoke({ subject }),
  revocations: (client) => client.revocations(),
  'audit.nodes': (client) => client.audit.nodes(),
  'audit.statement': (client, { node, nonce }) => client.audit.statement(node, nonce),
  'audit.heads': (client, { node }) => client.audit.heads(node),
  'audit.proof': (client, { node, origin }) => client.audit.proof(node, origin, 1, 1),
  'audit.checkpoint': (client, { node, origin }) => client.audit.checkpoint(node, origin),
  'queue.add': async (client, values) => (await client.queue(values.topic).add(values.body, optionsIn(values))).id,
  'queue.define': (client, { group, topics, maxDepth, paused }) =>
    client.queue(group).define({ topics, ...(maxDepth && { maxDepth }), ...(paused && { paused }) }),
  'queue.remove': (client, { group }) => client.queue(group).remove(),
  'queue.replay': (client, { group }) => client.queue(group).replay(new Date(1)),
  'queue.deadLetters': (client, { group }) => client.queue(group).deadLetters(),
  'queue.redrive': async (client, { group, id }) => (await client.queue(group).redrive(id)).id,
  'queue.discard': (client, { group, id }) => client.queue(group).discard(id),
  'queue.inspect': (client, { group }) => client.queue(group).inspect(),
  'queue.work': (client, { group }) =>
    new Promise((resolve, reject) =>
      client
        .queue(group)
        .work(({ body }) => resolve(body))
        .catch(reject),
    ),
  'job.status': (client, { group, id }) => client.queue(group).job(id).status(),
  'job.result': (client, { group, id }) => client.queue(group).job(id).result(),
  'job.cancel': (client, { group, id }) => client.queue(group).job(id).cancel(),
};

export function libraryWay(gateway: string): Way {
  const entries = Object.entries(methods).map(([name, method]): [string, Entry] => [
    name,
    (call) => send(gateway, method, call),
  ]);
  return { name: 'library', api: 'library', entries: new Map(entries) };
}

async function send(url: string, method: Method, { token, values, until, signal }: Call): Promise<Reply> {
  // The library retries a call above a quota, and an outbox waits for a better token. Both only report that here.
  const refused = Promise.withResolvers<never>();
  const onConnection = (error?: GrapevineError): void => {
    if (error?.code === 'RATE_LIMITED' || error?.code === 'FORBIDDEN') refused.reject(error);
  };
  const client = connect({ url, token, onConnection });
  signal.addEventListener('abort', () => client.close());
  try {
    const result = method(client, values as Known);
    const reply = result instanceof Promise ? result.then(replyOf) : replyOfStream(repliesIn(result), until);
    return await Promise.race([reply, refused.promise]);
  } catch (error) {
    return { code: error instanceof GrapevineError ? error.code : String(error), text: String(error) };
  }
}

function optionsIn({ key, idempotencyKey, headers }: Known) {
  return { ...(key && { key }), ...(idempotencyKey && { idempotencyKey }), ...(headers && { headers }) };
}

function replyOf(result: unknown): Reply {
  return { code: 'ok', text: JSON.stringify(result ?? null) };
}

async function* repliesIn(events: AsyncIterable<unknown>): AsyncGenerator<Reply> {
  for await (const event of events) yield replyOf(event);
}
