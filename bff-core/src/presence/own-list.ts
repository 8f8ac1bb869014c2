import { type ListEntry, type RelayedSignal, renewMs } from '@grapevine/shared/contracts/cluster/relay.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import { RelayLink } from './relay-link.ts';
import type { Relays } from './relays.ts';

export interface OwnListPorts {
  readonly relays: Relays;
  readonly clock: Clock;
  /** Identifies this process. */
  readonly source: string;
  /** Called when `workingNodes` may have changed. */
  readonly onNodes: () => void;
}

/** An entry that is in the list until `remove` is called. */
export interface Added {
  /**
   * Resolves when a node has responded to an update after the entry was added. Rejects with `UNAVAILABLE` if no node
   * responds.
   */
  readonly confirmed: Promise<void>;
  remove(): void;
}

/**
 * The members that are connected to this BFF, and the topics that this BFF watches. Every relay gets a copy of this
 * list, and every signal. No timer runs while the list is empty.
 */
export class OwnList {
  readonly #ports: OwnListPorts;
  readonly #entries = new Map<number, ListEntry>();
  /** The links to the relays, by the name of the node. */
  readonly #links = new Map<string, RelayLink>();
  #chosen: Promise<void> = Promise.resolve();
  #chosenMs = Number.NEGATIVE_INFINITY;
  #renewal: Timer | undefined;
  /** The last number that was given to an entry, a signal or a copy of the list. */
  #lastNumber = 0;

  constructor(ports: OwnListPorts) {
    this.#ports = ports;
  }

  /** The relays that have responded to their last update. */
  get workingNodes(): readonly string[] {
    return [...this.#links].filter(([, { state }]) => state === 'working').map(([node]) => node);
  }

  add(entry: Omit<ListEntry, 'key'>): Added {
    const key = ++this.#lastNumber;
    this.#entries.set(key, { key, ...entry });
    for (const link of this.#links.values()) link.change(key);
    this.#renewLater();
    return { confirmed: this.#toRelays((link) => link.flush()), remove: () => this.#remove(key) };
  }

  /** Resolves when a node has the signal. Throws `UNAVAILABLE` if no node has confirmed it. */
  signal(signal: Omit<RelayedSignal, 'number'>): Promise<void> {
    const numbered = { number: ++this.#lastNumber, ...signal };
    return this.#toRelays((link) => link.signal(numbered));
  }

  /** Leaves a node out of `workingNodes` until it responds to the next renewal. */
  suspect(node: string): void {
    this.#links.get(node)?.fail();
  }

  /** Removes all entries, and sends the removals to `workingNodes`. */
  async stop(): Promise<void> {
    if (this.#renewal === undefined) return;
    this.#renewal.close();
    this.#renewal = undefined;
    for (const key of this.#entries.keys()) this.#remove(key);
    await Promise.allSettled(this.workingNodes.map((node) => this.#links.get(node)?.flush()));
  }

  #remove(key: number): void {
    if (!this.#entries.delete(key)) return;
    for (const link of this.#links.values()) {
      link.change(key);
      if (link.state !== 'failed') void link.flush();
    }
  }

  /** Nodes that have failed get only renewals, unless there are no other nodes. */
  async #toRelays(send: (link: RelayLink) => Promise<void>): Promise<void> {
    const isOld = this.#ports.clock.monotonicMs() - this.#chosenMs >= renewMs;
    await (isOld || this.#links.size === 0 ? this.#choose() : this.#chosen);
    const all = [...this.#links.values()];
    const usable = all.filter(({ state }) => state !== 'failed');
    try {
      await Promise.any((isOld || usable.length === 0 ? all : usable).map(send));
    } catch (error) {
      const [first] = (error as AggregateError).errors;
      const reason = first instanceof GrapevineError ? ` ${first.message}` : '';
      throw new GrapevineError('UNAVAILABLE', `No node relays signals and presence.${reason}`, {
        retryAfterSeconds: 1,
      });
    }
  }

  #renewLater(): void {
    this.#renewal ??= this.#ports.clock.setTimer(() => {
      this.#renewal = undefined;
      if (this.#entries.size === 0) return;
      this.#renewLater();
      for (const link of this.#links.values()) void link.flush();
      void this.#choose();
    }, renewMs);
  }

  #choose(): Promise<void> {
    this.#chosenMs = this.#ports.clock.monotonicMs();
    this.#chosen = this.#ports.relays.choose().then((nodes) => {
      for (const node of this.#links.keys()) if (!nodes.includes(node)) this.#links.delete(node);
      for (const node of nodes) if (!this.#links.has(node)) this.#link(node);
      this.#ports.onNodes();
    });
    return this.#chosen;
  }

  #link(node: string): void {
    const { relays, source, onNodes } = this.#ports;
    const link = new RelayLink({
      entries: this.#entries,
      newCopy: () => ++this.#lastNumber,
      send: (update) => relays.send(node, { source, ...update }),
      onState: onNodes,
    });
    this.#links.set(node, link);
    if (this.#entries.size > 0) void link.flush();
  }
}
