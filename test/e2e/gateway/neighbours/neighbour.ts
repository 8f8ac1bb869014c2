/** The caller who must not notice the greedy one. It uses no library, whose retries would hide errors. */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { createClient } from '@connectrpc/connect';
import { Messages } from '@grapevine/bff-service/generated/grapevine/v1/messages_pb.ts';
import { Outcome } from '@grapevine/bff-service/generated/grapevine/v1/queues_pb.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { until } from '../../../fixtures/until.ts';
import { WebClient } from '../../clients.ts';
import type { Api, Values } from '../../messaging/ways/way.ts';
import { Deliveries } from './deliveries.ts';
import { GatewayClient } from './gateway-client.ts';
import { stringsIn } from './json-strings.ts';
import { hangingMs, type Site } from './site.ts';

/** One API for each BFF, with the names of its entries. */
const apis = [
  { api: 'GraphQL', publish: 'publish', publishIf: 'publishIf', read: 'messages' },
  { api: 'REST', publish: 'publish', publishIf: 'publishIf', read: 'listMessages' },
  { api: 'RPC', publish: 'Messages/Publish', publishIf: 'Messages/PublishIf', read: 'Messages/List' },
] as const;
type Entries = (typeof apis)[number];

/** The name of the topic, and of the ordered group that reads it. */
const topic = 'neighbour';
const beginning = encodeToken(new Map());
/** Milliseconds between two rounds, which keep the neighbour far below its own rate. */
const pauseMs = 500;
/** Milliseconds for which a publish waits for its second replica, so that a busy machine fails no burst. */
const patientReplicaMs = 20_000;

export class Neighbour implements Disposable {
  /** What has gone wrong so far. */
  readonly problems: string[] = [];
  readonly #gateway: string;
  readonly #token: string;
  readonly #client: GatewayClient;
  readonly #ended = new AbortController();
  readonly #deliveries = new Deliveries((problem) => this.problems.push(problem));
  /** By API, the id of its last conditional publish. */
  readonly #newest = new Map<Api, string>();

  private constructor(gateway: string, token: string) {
    this.#gateway = gateway;
    this.#token = token;
    this.#client = new GatewayClient(gateway);
  }

  /** Its subscribers and its worker run until `resources` is disposed. */
  static async start(resources: AsyncDisposableStack, site: Site): Promise<Neighbour> {
    await site.prepare('REST', 'defineGroup', { group: topic, ordered: true });
    // The cluster has just started, or lost a node. Errors count only once each key has an owner.
    for (const { api, publishIf } of apis) {
      await site.prepare(api, publishIf, { topic: 'first', key: api, body: '', idempotencyKey: randomUUID() });
    }
    const scope = ['messages:read', 'messages:write', 'queues:work'].map((name) => `${name}:${topic}`).join(' ');
    const neighbour = resources.use(new Neighbour(site.cluster.gateway, await site.tokenOf('neighbour', scope)));
    await neighbour.#startReceivers();
    return neighbour;
  }

  /**
   * Publishes and reads through each API until `load` has ended, and at least once. Resolves when all messages have
   * been delivered, or something has gone wrong.
   */
  async workDuring(load: Promise<unknown>, replicaMs = patientReplicaMs): Promise<void> {
    let isLoading = true;
    const loaded = load.finally(() => {
      isLoading = false;
    });
    const work = async (entries: Entries): Promise<void> => {
      while (this.problems.length === 0) {
        await this.#round(entries, replicaMs);
        await Promise.race([delay(pauseMs), loaded]);
        if (!isLoading) return;
      }
    };
    await Promise.all(apis.map((entries) => work(entries).catch((error) => this.#report(error))));
    const isOver = (): boolean => this.problems.length > 0 || this.#deliveries.missing().length === 0;
    await until('all is delivered', isOver, hangingMs).catch(() => this.problems.push(...this.#deliveries.missing()));
  }

  [Symbol.dispose](): void {
    this.#ended.abort();
    this.#client[Symbol.dispose]();
  }

  async #round({ api, publish, publishIf, read }: Entries, replicaMs: number): Promise<void> {
    const send = (entry: string, series: string, values: Values): Promise<string> =>
      this.#call(api, entry, { topic, body: this.#deliveries.next(`${api} ${series}`), ...values });
    await send(publish, 'plain', {});
    await send(publish, 'keyed', { key: api });
    await send(publish, 'keyed', {
      key: api,
      idempotencyKey: randomUUID(),
      acks: 2,
      requireAcks: true,
      timeoutMs: replicaMs,
    });
    const newest = this.#newest.get(api);
    const condition = { key: `${api} state`, newest, newestId: newest, idempotencyKey: randomUUID() };
    this.#newest.set(api, String(stringsIn(await send(publishIf, 'conditional', condition), 'id')[0]));
    await this.#call(api, read, { topic });
  }

  async #startReceivers(): Promise<void> {
    const { signal } = this.#ended;
    const overEvents = await new WebClient(this.#gateway, this.#token).subscribe(topic, signal);
    const receivers = {
      'the subscriber by GraphQL': bodiesOf(overEvents, ({ body }) => body),
      'the subscriber by REST': this.#poll(),
      'the subscriber by gRPC': this.#subscribe(),
    };
    for (const [name, bodies] of Object.entries(receivers)) this.#receive(name, bodies, () => true);
    // A group orders only jobs that have a key.
    this.#receive('the worker', this.#work(), (series) => !series.endsWith('plain'));
  }

  #receive(name: string, bodies: AsyncIterable<string>, isOrdered: (series: string) => boolean): void {
    this.#deliveries.check(name, bodies, isOrdered).catch((error) => this.#report(`${name}: ${error}`));
  }

  async *#poll(): AsyncGenerator<string> {
    for (let since = beginning; ;) {
      const text = await this.#call('REST', 'sync', { topics: topic, since, wait: 20, limit: limits.pageSize });
      yield* stringsIn(text, 'body');
      since = JSON.parse(text).token;
    }
  }

  #subscribe(): AsyncGenerator<string> {
    const options = { headers: { authorization: `Bearer ${this.#token}` }, signal: this.#ended.signal };
    const events = createClient(Messages, this.#client.grpc).subscribe({ topic, since: beginning }, options);
    return bodiesOf(events, ({ message }) => message?.body);
  }

  async *#work(): AsyncGenerator<string> {
    for (;;) {
      const text = await this.#call('RPC', 'Queues/Lease', { group: topic, count: limits.leasedJobs, waitMs: 20_000 });
      yield* stringsIn(text, 'body');
      const settlements = stringsIn(text, 'receipt').map((receipt) => ({ receipt, outcome: Outcome.DONE }));
      if (settlements.length > 0) await this.#call('RPC', 'Queues/Settle', { group: topic, settlements });
    }
  }

  /** Returns the text of the response. Throws for an error. */
  async #call(api: Api, entry: string, values: Values): Promise<string> {
    const signal = AbortSignal.any([this.#ended.signal, AbortSignal.timeout(hangingMs)]);
    const { code, text } = await this.#client.call(api, entry, { token: this.#token, values, signal });
    if (code !== 'ok') throw new Error(`${api} ${entry} got ${code}: ${text.slice(0, 300)}`);
    return text;
  }

  #report(error: unknown): void {
    if (!this.#ended.signal.aborted) this.problems.push(String(error));
  }
}

async function* bodiesOf<Event>(
  events: AsyncIterable<Event>,
  bodyOf: (event: Event) => string | undefined,
): AsyncGenerator<string> {
  for await (const event of events) {
    const body = bodyOf(event);
    if (body !== undefined) yield body;
  }
}
