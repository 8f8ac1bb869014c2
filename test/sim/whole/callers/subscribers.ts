import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Ledger } from '../model/ledger.ts';
import { topics } from '../setting.ts';
import { service, type World } from '../world.ts';
import type { Activity, StartActivity } from './activity.ts';
import { erase } from './messages.ts';
import { publishAndRegret, recentIn } from './publish.ts';

const topic = topics.kept[0];

/** "Paging forward and resuming a subscription neither skip a message nor return it twice." */
export const subscribers: StartActivity = (world, ledger) =>
  new Follower(world.pick(['subscriber', 'subscriber', 'syncing phone', 'pager'] as const), world, ledger);

class Follower implements Activity {
  readonly #name: 'subscriber' | 'syncing phone' | 'pager';
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #ids = new Set<string>();
  readonly #bodies = new Set<string>();
  readonly #erased = new Set<string>();
  readonly #lastSeqs = new Map<string, number>();
  #since = encodeToken(new Map());
  #after: string | undefined;

  constructor(name: 'subscriber' | 'syncing phone' | 'pager', world: World, ledger: Ledger) {
    this.#name = name;
    this.#world = world;
    this.#ledger = ledger;
  }

  run(): Promise<unknown> {
    const [world, ledger] = [this.#world, this.#ledger];
    const publishTwo = (): Promise<void> => {
      const batch = [ledger.add(topic), ledger.add(world.pick(topics.kept))];
      return publishAndRegret(world, batch, (sent) => erase(world, ledger, sent));
    };
    const eraseOne = async (): Promise<void> => {
      const sent = recentIn(world, ledger, topic, 10);
      if (sent !== undefined) await erase(world, ledger, sent);
    };
    if (this.#name === 'subscriber') this.#subscribe().catch((error) => world.story.crashed(this.#name, error));
    return Promise.all([
      world.repeat(500, publishTwo),
      world.repeat(3_000, eraseOne),
      world.repeat(1_000, () => this.#poll()),
    ]);
  }

  async unfinished(): Promise<string | undefined> {
    const { excuses, setting } = this.#world;
    while (await this.#poll());
    if (excuses.readsMayLack) return undefined;
    // Pruning removes the records of erasures, also on a lone node that prunes by mistake.
    const mayPrune = setting.prunes || (setting.nodes === 1 && excuses.had('wrong option node.pruneAfterSeconds'));
    for (const sent of this.#ledger.in(topic)) {
      const { body, ids, erased } = sent;
      if (this.#ledger.isKept(sent) && !this.#bodies.has(body)) return `the ${this.#name} has not got ${body}`;
      const isTold = this.#name === 'syncing phone' && erased && !excuses.mayBeLost(erased) && !mayPrune;
      const isShown = ids.values().some((id) => this.#ids.has(id) && !this.#erased.has(id));
      if (isTold && isShown) return `the phone still shows ${body}`;
    }
    return undefined;
  }

  /** Moves to some BFF every few seconds, until the run ends. */
  async #subscribe(): Promise<never> {
    const { time, random } = this.#world;
    for (;;) {
      const leaving = new AbortController();
      time.after(20_000 * random.float(), () => leaving.abort());
      await this.#world.call(this.#name, async (bff) => {
        const request = { topics: ['log/*'], since: this.#since };
        for await (const { message, token } of bff.stream({ ...service, signal: leaving.signal }, request)) {
          this.#take(message);
          this.#since = token;
        }
      });
      await time.sleep(2_000 * random.float());
    }
  }

  /** Returns whether more is waiting. */
  async #poll(): Promise<boolean> {
    if (this.#name === 'subscriber') return false;
    const sync = async (bff: ClusterClient): Promise<boolean> => {
      const request = { topics: [topic], since: this.#since, limit: 20, erasures: true };
      const { items, erased = [], token, more } = await bff.call(service, 'sync', request);
      for (const message of items) this.#take(message);
      for (const { id } of erased) this.#erased.add(id);
      this.#since = token;
      return more;
    };
    const page = async (bff: ClusterClient): Promise<boolean> => {
      const { items, end, hasNext } = await bff.messages(service, topic, { after: this.#after, limit: 20 });
      for (const message of items) this.#take(message);
      this.#after = end ?? this.#after;
      return hasNext;
    };
    return (await this.#world.call(this.#name, this.#name === 'pager' ? page : sync)) === true;
  }

  #take(message: Message): void {
    const { story } = this.#world;
    const { id, body, origin, seq } = message;
    const found = `the ${this.#name} got ${body}`;
    story.note('call', found);
    this.#ledger.seen(message, `the ${this.#name}`);
    story.expect(!this.#ids.has(id), 'a reader that resumes gets a message once', `${found} again`, body);
    const isInOrder = seq > (this.#lastSeqs.get(origin) ?? -1);
    story.expect(isInOrder, 'a reader gets the messages of a node in order', `${found} late`, body);
    this.#ids.add(id);
    this.#bodies.add(body);
    this.#lastSeqs.set(origin, seq);
  }
}
