/** A seeded visit: a user moves between views while topics change and the network fails. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { gql } from '@apollo/client';
import type { Grapevine, Message } from '@grapevine/client/connect.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Relay, randomFault } from '../../../fixtures/relay.ts';
import { until } from '../../../fixtures/until.ts';
import { Account } from './account.ts';
import type { AgeingCluster } from './ageing-cluster.ts';
import type { Application, Client } from './clients.ts';

const rounds = 6;
const stepsPerRound = 14;
const sizes = [3, 8, 50];
const maxViews = 4;
/** More missed messages than Apollo and urql replay. */
const backlog = 200;
/** Enough for several silent connections in a row on a busy machine, in milliseconds. */
const quietMs = 180_000;
/**
 * How a query fails by the network, an expired token or `resetStore`, for which Apollo may give only a number. A user
 * then opens the view again.
 */
const failedQuery =
  /fetch failed|terminated|timeout|status code (401|50)|\[Network\]|Store reset|message%22%3A(42|96)%2C/i;
/** How a view fails whose user may read no topic at all. */
const refusal = /scope|403/i;
const otherQuery = gql`query ($topic: String!) { messages(topic: $topic, last: 100) { edges { node { id author } } } }`;

interface Plan {
  readonly client: Client;
  readonly seed: number;
  readonly topics: readonly [string, string];
}

interface OpenView {
  readonly topic: string;
  readonly size: number;
  bodies: readonly unknown[];
  error?: Error;
  close?(): void;
}

/** Each of its parts throws unless every view comes to equal the server's. */
export class Visit implements Disposable {
  readonly steps: string[] = [];
  readonly #cluster: AgeingCluster;
  readonly #relay: Relay;
  /** It has no faults, and keeps its address when the cluster restarts. */
  readonly #safeRelay: Relay;
  readonly #random: SeededRandom;
  readonly #client: Client;
  readonly #topics: Plan['topics'];
  readonly #account: Account;
  /** The bodies of erased messages, by topic. */
  readonly #erased: Map<string, Set<unknown>>;
  /** The bodies that no view may be given now, by topic. */
  readonly #secrets = new Map<string, Set<unknown>>();
  readonly #leaked = new Set<unknown>();
  #application: Application | undefined;
  #views: OpenView[] = [];
  #published = 0;

  static async prepare(resources: AsyncDisposableStack, cluster: AgeingCluster, plan: Plan): Promise<Visit> {
    const relay = resources.use(await Relay.start(cluster.running.gateway));
    const safeRelay = resources.use(await Relay.start(cluster.running.gateway));
    return resources.use(new Visit(cluster, relay, safeRelay, plan));
  }

  private constructor(cluster: AgeingCluster, relay: Relay, safeRelay: Relay, { client, seed, topics }: Plan) {
    this.#cluster = cluster;
    this.#relay = relay;
    this.#safeRelay = safeRelay;
    this.#random = new SeededRandom(seed);
    this.#client = client;
    this.#topics = topics;
    this.#account = new Account(cluster.running.token, topics, 6 + (seed % 4));
    this.#erased = new Map(topics.map((topic) => [topic, new Set()]));
  }

  /** Plays rounds of random steps. */
  async wander(): Promise<void> {
    await this.#restart();
    const silentRound = 1 + this.#random.below(rounds - 1);
    this.#open(this.#pick(this.#topics), this.#pick(sizes));
    for (let round = 0; round < rounds; round++) {
      if (round === silentRound) await this.#silence();
      for (let step = 0; step < stepsPerRound; step++) await this.#step();
      this.#relay.inject(undefined);
      await this.#compare();
    }
  }

  /** The user leaves a room, somebody from only that room signs in, loses all permissions, and gets all. */
  async changeAccess(): Promise<void> {
    const left = this.#pick(this.#topics);
    await this.#visitBothTopics();
    await this.#permit(this.#topics.filter((topic) => topic !== left));
    await this.#switchUser([left]);
    await this.#permit([]);
    await this.#permit(this.#topics);
  }

  goOffline(): void {
    this.steps.push('offline');
    for (const relay of [this.#relay, this.#safeRelay]) {
      relay.isRefusing = true;
      relay.cut();
    }
  }

  /** One topic has got a backlog meanwhile. The lists of the other one continue from tokens that name closed logs. */
  async comeBack(): Promise<void> {
    const busy = this.#pick(this.#topics);
    for (let sent = 0; sent < backlog; sent += 100) {
      const messages = Array.from({ length: 100 }, () => ({ topic: busy, body: `${++this.#published}` }));
      await this.#operator.publishAll(messages, { acks: 3 });
    }
    for (const relay of [this.#relay, this.#safeRelay]) {
      relay.targetPort = Number(new URL(this.#cluster.running.gateway).port);
      relay.isRefusing = false;
    }
    await this.#compare();
    const longest = Math.max(...this.#views.map(({ bodies }) => bodies.length));
    assert.ok(this.#application?.replaysBacklog || longest < backlog, 'a view has replayed the backlog');
    await this.#application?.apollo?.reFetchObservableQueries();
    await this.#visitBothTopics();
  }

  [Symbol.dispose](): void {
    this.#close(this.#views);
    this.#application?.close();
  }

  get #operator(): Grapevine {
    return this.#cluster.running.operator;
  }

  async #visitBothTopics(): Promise<void> {
    for (const topic of this.#topics) {
      this.#open(topic, this.#pick(sizes));
      await this.#publish(topic);
    }
    await this.#compare();
  }

  /** A view may keep what it has until it has read again, but gets nothing that is published later. */
  async #permit(readable: readonly string[]): Promise<void> {
    this.steps.push(`permit ${readable.join(' ')}`);
    const hadNoPermission = this.#account.readable.length === 0;
    this.#account.readable = readable;
    this.#secrets.clear();
    await (this.#application?.renew?.().catch(() => undefined) ?? this.#restart());
    // Until the application has its new token, views can still be refused for the old one.
    const refused = hadNoPermission ? this.#views.filter(({ error }) => refusal.test(error?.message ?? '')) : [];
    for (const view of refused) this.#reopen(view);
    for (const topic of this.#topics) if (!readable.includes(topic)) this.#secrets.set(topic, new Set());
    await this.#visitBothTopics();
  }

  /** The application first gets the next user's token with its views open, as after a sign-in in another tab. */
  async #switchUser(readable: readonly string[]): Promise<void> {
    this.steps.push('next user');
    this.#account.user = crypto.randomUUID();
    this.#account.readable = readable;
    this.#secrets.clear();
    if (this.#application?.renew !== undefined) {
      await this.#application.renew().catch(() => undefined);
      const isClean = ({ topic, bodies }: OpenView) => readable.includes(topic) || bodies.length === 0;
      await until('the views drop the messages of the previous user', () => this.#views.every(isClean), quietMs);
    }
    for (const topic of this.#topics.filter((one) => !readable.includes(one))) {
      this.#secrets.set(topic, new Set((await this.#stored(topic)).map(({ body }) => body)));
    }
    if (!this.#application?.servesNextUser) await this.#restart();
    await this.#visitBothTopics();
  }

  async #step(): Promise<void> {
    const [topic, size] = [this.#pick(this.#topics), this.#pick(sizes)];
    // Every step takes the same random numbers, whatever the views show.
    const [place, fault] = [this.#random.float(), randomFault(this.#random, 4)];
    const apollo = this.#application?.apollo;
    const unawaited = (call: Promise<unknown> | undefined): void => void call?.catch(() => undefined);
    const steps: Record<string, () => unknown> = {
      open: () => this.#open(topic, size),
      go: () => {
        this.#close(this.#views);
        this.#open(topic, size);
      },
      publish: () => this.#publish(topic),
      edit: () => this.#edit(topic, place),
      erase: () => this.#erase(topic, place),
      cut: () => this.#relay.cut(),
      fault: () => this.#relay.inject(fault),
      query: () => unawaited(apollo?.query({ query: otherQuery, variables: { topic }, fetchPolicy: 'network-only' })),
      refetch: () => unawaited(apollo?.reFetchObservableQueries()),
      reset: () => unawaited(apollo?.resetStore()),
      reload: () => this.#restart(JSON.stringify(apollo?.extract())),
    };
    const often = ['open', 'go', 'publish', 'publish'];
    const name = this.#pick([...Object.keys(steps), ...often, ...often, 'edit', 'erase']);
    this.steps.push(`${name} ${topic.at(-1)}${size}`);
    await steps[name]?.();
    // This only varies how steps overlap. No result depends on it.
    await delay(this.#random.below(40));
  }

  #open(topic: string, size: number): void {
    this.#close(this.#views.slice(0, 1 - maxViews));
    const opened: OpenView = { topic, size, bodies: [] };
    this.#views.push(opened);
    const show = (messages: readonly Pick<Message, 'body'>[]): void => {
      opened.bodies = messages.map(({ body }) => body);
      for (const body of opened.bodies) if (this.#secrets.get(topic)?.has(body)) this.#leaked.add(body);
    };
    assert.ok(this.#application);
    opened.close = this.#application.follow(topic, size, show, (error) => Object.assign(opened, { error }));
  }

  #close(views: readonly OpenView[]): void {
    for (const view of views) view.close?.();
    this.#views = this.#views.filter((one) => !views.includes(one));
  }

  #reopen(view: OpenView): void {
    this.#close([view]);
    this.#open(view.topic, view.size);
  }

  /** Starts the application again with the same views. `saved` is Apollo's cache as JSON. */
  async #restart(saved = '{}'): Promise<void> {
    const views = this.#views;
    this[Symbol.dispose]();
    this.#application = await this.#client({
      url: `http://${this.#relay.address}`,
      safeUrl: `http://${this.#safeRelay.address}`,
      getToken: () => this.#account.token(),
      lastingToken: await this.#account.lastingToken(),
    });
    this.#application.apollo?.cache.restore(JSON.parse(saved));
    for (const { topic, size } of views) this.#open(topic, size);
  }

  /** Silences the WebSocket, and lets the client find that out by itself. */
  async #silence(): Promise<void> {
    this.steps.push('silence');
    this.#relay.inject({ kind: 'silence', to: 'client', match: /"type":"next"/ });
    // A view that is still loading gets a message with its page instead.
    while (this.#relay.isPending) {
      await this.#publish(this.#views[0]?.topic ?? '');
      await this.#compare();
    }
  }

  /** All nodes have a message before the next one is published, so that its place is certain. */
  async #publish(topic: string, key: string = crypto.randomUUID(), headers = {}): Promise<void> {
    const body = `${++this.#published}`;
    this.#secrets.get(topic)?.add(body);
    await this.#operator.publish(topic, body, { key, headers, acks: 3 });
  }

  async #edit(topic: string, place: number): Promise<void> {
    const [first] = await this.#versionsOfOne(topic, place);
    if (first !== undefined) await this.#publish(topic, first.key, { 'edit-of': first.createdAt.toISOString() });
  }

  async #erase(topic: string, place: number): Promise<void> {
    const versions = await this.#versionsOfOne(topic, place);
    for (const { body } of versions) this.#erased.get(topic)?.add(body);
    const last = versions.at(-1);
    if (last !== undefined) await this.#operator.erase(last.id, { allVersions: true, acks: 3 });
  }

  /** Chooses one of the last messages. */
  async #versionsOfOne(topic: string, place: number): Promise<Message[]> {
    const { messages } = await this.#operator.messages(topic, { last: 100 });
    const chosen = messages.at(-1 - Math.floor(place * 4));
    return messages.filter(({ key }) => key && key === chosen?.key);
  }

  async #stored(topic: string, before?: string): Promise<Message[]> {
    const { messages, hasPreviousPage, startCursor } = await this.#operator.messages(topic, { last: 100, before });
    return [...(hasPreviousPage ? await this.#stored(topic, startCursor) : []), ...messages];
  }

  async #compare(): Promise<void> {
    const stored = new Map<string, unknown[]>();
    for (const topic of this.#account.readable) {
      const messages = await this.#stored(topic);
      const listed = new Map(
        messages.map(({ id, key, body }) => [(this.#application?.appliesEdits && key) || id, body]),
      );
      stored.set(topic, [...listed.values()]);
    }
    const areEqual = (): boolean => {
      for (const opened of this.#views) this.#check(opened, stored.get(opened.topic) ?? []);
      return true;
    };
    await until('every view equals the server’s', areEqual, quietMs);
    assert.equal([...this.#leaked].join(), '', `views got ${[...this.#leaked]}, which their user may not read`);
    this.steps.push('compared');
  }

  /** A view has the end of its topic: at least a page, less what was erased. */
  #check(opened: OpenView, stored: readonly unknown[]): void {
    const { topic, size, bodies, error } = opened;
    if (this.#account.readable.length === 0 && bodies.length === 0 && refusal.test(error?.message ?? '')) return;
    if (error !== undefined && failedQuery.test(error.message)) this.#reopen(opened);
    assert.ifError(error);
    const erased = this.#erased.get(topic) ?? new Set();
    const shown = bodies.filter((body) => !(this.#application?.keepsErased && erased.has(body)));
    const expected = stored.slice(Math.max(0, stored.length - Math.max(shown.length, size - erased.size)));
    assert.equal(shown.join(), expected.join(), `${topic.at(-1)}${size} shows ${shown}, and the server has ${stored}`);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)] as Item;
  }
}
