/** A seeded visit: a user moves between views while topics change and the network fails. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { gql } from '@apollo/client';
import type { Message } from '@grapevine/client/connect.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Relay, randomFault } from '../../fixtures/relay.ts';
import { until } from '../../fixtures/until.ts';
import type { HooksCluster } from '../react-hooks/hooks-cluster.ts';
import type { Application, Client, View } from './clients.ts';

const rounds = 6;
const stepsPerRound = 14;
const sizes = [3, 8, 50];
const maxViews = 4;
/** Enough for several silent connections in a row on a busy machine, in milliseconds. */
const quietMs = 180_000;
/**
 * How a query fails by the network, an expired token or `resetStore`, for which Apollo may give only a number. A user
 * then opens the view again.
 */
const failedQuery =
  /fetch failed|terminated|timeout|status code (401|50)|\[Network\]|Store reset|message%22%3A(42|96)%2C/i;
const otherQuery = gql`query ($topic: String!) { messages(topic: $topic, last: 100) { edges { node { id author } } } }`;

interface OpenView {
  readonly topic: string;
  readonly size: number;
  readonly view: View;
  error?: Error;
}

/** Throws with the steps so far unless, after each round, every view comes to equal the server's. */
export async function playVisit(cluster: HooksCluster, client: Client, seed: number): Promise<void> {
  await using relay = await Relay.start(cluster.gateway);
  const user = crypto.randomUUID();
  const lastingToken = await cluster.token(user);
  // All early tokens expire at one time, so that even on a busy machine the next one is valid.
  const now = (): number => Math.floor(Date.now() / 1_000);
  const expiry = now() + 3 + (seed % 4);
  const getToken = async (): Promise<string> => {
    const seconds = expiry - now();
    return seconds > 0 ? cluster.token(user, undefined, seconds) : lastingToken;
  };
  const access = { url: `http://${relay.address}`, safeUrl: cluster.gateway, getToken, lastingToken };
  using visit = new Visit(cluster, relay, seed, () => client(access), await client(access));
  await visit.play().catch((error: Error) => {
    throw new Error(`after ${visit.steps.join(', ')}: ${(error.cause as Error | undefined) ?? error}`);
  });
}

class Visit implements Disposable {
  readonly steps: string[] = [];
  readonly #operator: HooksCluster['operator'];
  readonly #relay: Relay;
  readonly #random: SeededRandom;
  readonly #start: () => Promise<Application>;
  readonly #prefix = crypto.randomUUID();
  readonly #topics = [`${this.#prefix}/a`, `${this.#prefix}/b`];
  #application: Application;
  #views: OpenView[] = [];
  #published = 0;
  /** The bodies of erased messages, by topic. */
  readonly #erased = new Map(this.#topics.map((topic) => [topic, new Set<unknown>()]));

  constructor(
    cluster: HooksCluster,
    relay: Relay,
    seed: number,
    start: () => Promise<Application>,
    first: Application,
  ) {
    this.#operator = cluster.operator;
    this.#relay = relay;
    this.#random = new SeededRandom(seed);
    this.#start = start;
    this.#application = first;
  }

  async play(): Promise<void> {
    const silentRound = 1 + this.#random.below(rounds - 1);
    this.#open(this.#pick(this.#topics), this.#pick(sizes));
    for (let round = 0; round < rounds; round++) {
      if (round === silentRound) await this.#silence();
      for (let step = 0; step < stepsPerRound; step++) await this.#step();
      this.#relay.inject(undefined);
      await this.#compare();
    }
  }

  [Symbol.dispose](): void {
    this.#close(this.#views);
    this.#application.close();
  }

  async #step(): Promise<void> {
    const [topic, size] = [this.#pick(this.#topics), this.#pick(sizes)];
    // Every step takes the same random numbers, whatever the views show.
    const [place, fault] = [this.#random.float(), randomFault(this.#random, 4)];
    const { apollo } = this.#application;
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
      reload: () => this.#reload(),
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
    const view = this.#application.open(topic, size, (error) => Object.assign(opened, { error }));
    const opened: OpenView = { topic, size, view };
    this.#views.push(opened);
  }

  #close(views: readonly OpenView[]): void {
    for (const { view } of views) view.close();
    this.#views = this.#views.filter((one) => !views.includes(one));
  }

  /** Starts the application again, with Apollo's saved cache. */
  async #reload(): Promise<void> {
    const views = this.#views;
    const saved = JSON.stringify(this.#application.apollo?.extract() ?? {});
    this[Symbol.dispose]();
    this.#application = await this.#start();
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
    await this.#operator.publish(topic, `${++this.#published}`, { key, headers, acks: 3 });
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
    return messages.filter(({ key }) => key === chosen?.key);
  }

  async #compare(): Promise<void> {
    const stored = new Map<string, unknown[]>();
    for (const topic of this.#topics) {
      const { messages } = await this.#operator.messages(topic, { last: 100 });
      const listed = new Map(messages.map(({ id, key, body }) => [this.#application.appliesEdits ? key : id, body]));
      stored.set(topic, [...listed.values()]);
    }
    const areEqual = (): boolean => {
      for (const opened of this.#views) this.#check(opened, stored.get(opened.topic) ?? []);
      return true;
    };
    await until('every view equals the server’s', areEqual, quietMs);
    this.steps.push('compared');
  }

  /** A view has the end of its topic: at least a page, less what was erased. */
  #check(opened: OpenView, stored: readonly unknown[]): void {
    const { topic, size, view, error } = opened;
    if (error !== undefined && failedQuery.test(error.message)) {
      this.#close([opened]);
      this.#open(topic, size);
    }
    assert.ifError(error);
    const erased = this.#erased.get(topic) ?? new Set();
    const shown = view.bodies().filter((body) => !(this.#application.keepsErased && erased.has(body)));
    const expected = stored.slice(Math.max(0, stored.length - Math.max(shown.length, size - erased.size)));
    assert.equal(shown.join(), expected.join(), `${topic.at(-1)}${size} shows ${shown}, and the server has ${stored}`);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)] as Item;
  }
}
