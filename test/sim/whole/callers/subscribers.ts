import type { ClusterClient } from '@grapevine/shared/bff/cluster-client/cluster-client.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Ledger } from '../model/ledger.ts';
import { topics } from '../setting.ts';
import { service, type World } from '../world.ts';
import type { StartActivity } from './activity.ts';

/** A subscriber gets each message "once, if it resumes with its token", in the order "of each accepting node". */
export const subscribers: StartActivity = (world, ledger) => {
  const all = [new Subscriber('subscriber 1', world, ledger), new Subscriber('subscriber 2', world, ledger)];
  return {
    async run() {
      for (const one of all) one.follow().catch((error: unknown) => world.story.crashed(one.name, error));
    },
    unfinished: async () => all.map((one) => one.lacks()).find((text) => text !== undefined),
  };
};

class Subscriber {
  readonly name: string;
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #ids = new Set<string>();
  readonly #bodies = new Set<string>();
  readonly #lastSeqs = new Map<string, number>();
  #since = encodeToken(new Map());

  constructor(name: string, world: World, ledger: Ledger) {
    this.name = name;
    this.#world = world;
    this.#ledger = ledger;
  }

  /** Moves to some BFF every few seconds, until the run ends. */
  async follow(): Promise<never> {
    const { time, random } = this.#world;
    for (;;) {
      const leaving = new AbortController();
      time.after(20_000 * random.float(), () => leaving.abort());
      await this.#world.call(this.name, (bff) => this.#listen(bff, leaving.signal));
      await time.sleep(2_000 * random.float());
    }
  }

  lacks(): string | undefined {
    if (this.#world.excuses.readsMayLack) return undefined;
    const sent = topics.kept.flatMap((topic) => this.#ledger.in(topic));
    const missing = sent.find((one) => this.#ledger.isKept(one) && !this.#bodies.has(one.body));
    return missing && `${this.name} has not got ${missing.body}`;
  }

  async #listen(bff: ClusterClient, signal: AbortSignal): Promise<void> {
    const { story } = this.#world;
    for await (const { message, token } of bff.stream(
      { ...service, signal },
      { topics: ['log/*'], since: this.#since },
    )) {
      const { id, body, origin, seq } = message;
      const found = `${this.name} got ${body}`;
      this.#ledger.seen(message, this.name);
      story.expect(!this.#ids.has(id), 'a subscriber gets a message once', `${found} again`, body);
      const isInOrder = seq > (this.#lastSeqs.get(origin) ?? -1);
      story.expect(isInOrder, 'a subscriber gets the messages of a node in order', `${found} late`, body);
      this.#ids.add(id);
      this.#bodies.add(body);
      this.#lastSeqs.set(origin, seq);
      this.#since = token;
    }
  }
}
