import { nodeTreeHash } from '@grapevine/cluster-node/network/crypto/node-tree-hash.ts';
import type { PublishOutcome } from '@grapevine/cluster-node/publishing/publisher.ts';
import type { StoredEntry } from '@grapevine/cluster-node/views/stored-entry.ts';
import type { Views } from '@grapevine/cluster-node/views/views.ts';
import { decodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { encodeEntry } from '@grapevine/shared/log/entry.ts';
import { maxForwardMs } from '@grapevine/shared/log/hlc.ts';
import type { Settings } from '../plan/plan.ts';
import { isErasable, isErased } from '../retention.ts';
import type { SimNode } from '../sim-node.ts';
import type { SimProcess } from '../sim-process.ts';
import { EndedJobs, jobReplacedBy, repeatedHeaders } from './ended-jobs.ts';
import { type OwnMessage, Reader } from './reader.ts';
import { SetFull, type SetFullCounts, type ShownMessage, shownMessage } from './set-full.ts';
import type { SituationCounts } from './situations.ts';
import { SafetyViolation } from './violation.ts';

export interface PublishOptions {
  readonly count: number;
  readonly bodyBytes: number;
  readonly acks: number;
  readonly timeoutMs: number;
  /** The reader that also publishes, and must see its own messages from then on. */
  readonly reader?: number;
  /** Publishes with the same key contain the same messages. */
  readonly key?: string;
}

/** What clients need of the world. */
export interface ClientEnvironment {
  readonly settings: Settings;
  readonly nodes: readonly SimNode[];
  readonly situations: SituationCounts;
  nowMs(): number;
  schedule(delayMs: number, run: () => void): void;
  /** The largest difference between the nodes' wall clocks, in milliseconds. */
  clockSpreadMs(): number;
  /** Entries of `origin` that were on some disk at any time. */
  sizeLeft(origin: string): number;
  /** Whether no disk has the record of a closing any more. `closing` and `size` are its entry in a vector. */
  hasLost(closing: string, size: number): boolean;
  /** Throws unless `heldBy` nodes have had the first `size` entries of `origin` on their disks. */
  requireHeld(origin: string, size: number, heldBy: number): void;
}

export const readers = 3;
const topics = 5;
const pageSize = 50;
const author = 'simulator';

/** The clients of the cluster: what they publish, the responses they get, and what they read. */
export class Clients {
  readonly #world: ClientEnvironment;
  readonly #set = new SetFull();
  readonly #readers = Array.from({ length: readers }, (_, index) => new Reader(`reader ${index + 1}`));
  /** Publishes that wait for a response, by the process that accepted them. */
  readonly #open = new Map<SimProcess, number>();
  /** The origins that accepted messages with idempotency keys as new, by message name. */
  readonly #accepted = new Map<string, string>();
  /** Ids that a response called settled, for messages with idempotency keys, by message name. */
  readonly #settled = new Map<string, ShownMessage & { readonly id: string }>();
  /** Whether clocks were ever so far apart that nodes ignored each other's. */
  #isSkewed = false;
  /** What each node's process has shown so far, by name. */
  readonly #shown = new WeakMap<Views, Set<string>>();
  #next = 0;
  /** Ids of acknowledged messages by name, without those that an earlier message with the same key replaced. */
  readonly #ids = new Map<string, string>();
  /** All ids that responses named for a message. It has several if two nodes accepted its idempotency key. */
  readonly #copies = new Map<string, Set<string>>();
  /** Names of messages whose erasure was requested. */
  readonly #erased = new Set<string>();
  /** Confirmed erasures, with the place of the record that requests each. */
  readonly #requests: { readonly id: string; readonly origin: string; readonly seq: number }[] = [];
  readonly #endedJobs = new EndedJobs();

  constructor(world: ClientEnvironment) {
    this.#world = world;
  }

  /** Publishes at node `index`, if it runs. Every body contains the name of its message. */
  publish(index: number, { count, bodyBytes, acks, timeoutMs, reader, key }: PublishOptions): void {
    const process = this.#world.nodes[index]?.process;
    if (process === undefined) return;
    const names = Array.from({ length: count }, (_, i) => (key === undefined ? `${this.#next++}` : `${key}-${i}`));
    const messages = names.map((name) => ({
      topic: topicOf(name),
      body: name.padEnd(Math.max(name.length, bodyBytes), '.'),
      contentType: 'text/plain',
      headers: isRepeated(name) ? repeatedHeaders : {},
      ...(key === undefined ? { key: subjectOf(name) } : { idempotencyKey: name }),
    }));
    for (const name of names) this.#set.invoked(name);
    this.#isSkewed ||= this.#world.clockSpreadMs() > maxForwardMs;
    const ended = this.#opened(process);
    const sinceMs = this.#world.nowMs();
    process.publish(author, { messages, acks, timeoutMs }).then(
      (outcome) =>
        this.#world.schedule(0, () => {
          ended();
          this.#answered(names, outcome, sinceMs, this.#readers[reader ?? readers]);
        }),
      (error: unknown) =>
        this.#world.schedule(0, () => {
          ended();
          this.#refused(error);
        }),
    );
  }

  /** Erases one of the acknowledged messages at node `index`, if it runs. */
  erase(index: number, choice: number): void {
    const node = this.#world.nodes[index];
    const process = node?.process;
    const views = node?.running === true ? node.disk.views : undefined;
    const names = [...this.#ids.keys()].filter((one) => isErasable(this.#world.settings, topicOf(one)));
    const name = names[choice % Math.max(1, names.length)];
    const id = name === undefined ? undefined : this.#ids.get(name);
    if (process === undefined || views === undefined || name === undefined || id === undefined) return;
    this.#erase(process, views, name, id);
  }

  /**
   * The ids that must disappear when message `id` is erased at a node with these views: its own, and those of the
   * copies there.
   */
  #copiesAt(views: Views, name: string, id: string): string[] {
    if (views.message(id) === undefined) return [id];
    return [...(this.#copies.get(name) ?? [])].filter((copy) => views.message(copy) !== undefined);
  }

  #erase(process: SimProcess, views: Views, name: string, id: string): void {
    const copies = this.#copiesAt(views, name, id);
    const job = jobReplacedBy(id, readAll(views));
    this.#erased.add(name);
    const ended = this.#opened(process);
    process.erase([id]).then(
      ({ results }) =>
        this.#world.schedule(0, () => {
          ended();
          this.#world.situations.reached('message erased');
          for (const { origin, seq } of results) {
            for (const copy of copies) this.#requests.push({ id: copy, origin, seq });
            if (job === undefined) continue;
            this.#world.situations.reached('replacement of a job erased');
            this.#endedJobs.add(job, { origin, seq });
          }
        }),
      (error: unknown) =>
        this.#world.schedule(0, () => {
          ended();
          this.#refused(error);
        }),
    );
  }

  /** Ids whose erasure was confirmed, unless the request was lost with its disks. */
  erasedIds(): ReadonlySet<string> {
    return new Set(this.#requests.filter(({ origin, seq }) => seq < this.#world.sizeLeft(origin)).map(({ id }) => id));
  }

  /** Publishes that the process of `node` accepted and has not responded to. */
  waitingAt({ process }: SimNode): number {
    return (process && this.#open.get(process)) ?? 0;
  }

  /** Reads all messages at node `index`, if it runs. */
  read(index: number): void {
    const node = this.#world.nodes[index];
    const views = node?.running === true ? node.disk.views : undefined;
    if (node !== undefined && views !== undefined) this.#read(node, views);
  }

  /** A reader continues at node `index`, if it runs. */
  follow(reader: number, index: number): void {
    const node = this.#world.nodes[index];
    const views = node?.running === true ? node.disk.views : undefined;
    const following = this.#readers[reader];
    if (node === undefined || views === undefined || following === undefined) return;
    if (!following.follow(views, node.name, (message) => this.#mayMiss(message)))
      this.#world.situations.reached('not yet');
  }

  /** Once all nodes agree, every reader reads at every node and must have seen all messages. */
  checkEnd(): SetFullCounts {
    const sizeLeft = (origin: string): number => this.#world.sizeLeft(origin);
    const isGone = ({ origin, seq }: Pick<ShownMessage, 'origin' | 'seq'>): boolean => seq >= sizeLeft(origin);
    const visible: StoredEntry[] = [];
    for (const reader of this.#readers) reader.giveUp(sizeLeft, (closing, size) => this.#world.hasLost(closing, size));
    for (const node of this.#world.nodes) {
      const { views } = node.disk;
      if (views === undefined) continue;
      const shown = this.#read(node, views);
      this.#requireSettled(node, shown, isGone);
      if (node.index === 0) visible.push(...shown);
      this.#readers.forEach((_, reader) => {
        this.follow(reader, node.index);
      });
    }
    for (const reader of this.#readers) {
      const missing = visible.find((shown) => {
        // The reader may have read at the only node that had a request to erase it, before that was lost with its disk.
        const wasHidden = this.#requests.some((request) => request.id === shown.id && isGone(request));
        return !reader.saw(shownMessage(shown).name) && !isGone(shown.entry) && !wasHidden;
      });
      if (missing !== undefined) {
        const { origin, seq } = missing.entry;
        throw new SafetyViolation('C8', `${reader.name} never saw ${origin}:${seq}`);
      }
    }
    return this.#set.check((name, place) => isGone(place) || this.#mayBeErased(name));
  }

  /** Names of nodes whose processes accepted publishes and have not responded to them. */
  unanswered(): string[] {
    return this.#world.nodes.filter((node) => this.waitingAt(node) > 0).map(({ name }) => name);
  }

  #opened(process: SimProcess): () => void {
    this.#open.set(process, (this.#open.get(process) ?? 0) + 1);
    return () => this.#open.set(process, (this.#open.get(process) ?? 0) - 1);
  }

  #read(node: SimNode, views: Views): StoredEntry[] {
    const entries = readAll(views);
    for (const { id, entry } of entries) {
      if (entry.body !== undefined && toHex(nodeTreeHash.leaf(encodeEntry(entry))) === id) continue;
      throw new SafetyViolation('C7', `${node.name} returned wrong content for ${entry.origin}:${entry.seq}`);
    }
    const ids = new Set(entries.map(({ id }) => id));
    const vector = views.expand(views.vector());
    const shown = this.#requests.find(({ id, origin, seq }) => ids.has(id) && (vector.get(origin) ?? 0) > seq);
    if (shown !== undefined) {
      throw new SafetyViolation('C13', `${node.name} shows ${shown.id}, and has the request to erase it`);
    }
    if (node.disk.data !== undefined) this.#endedJobs.check(node.name, node.disk.data, views);
    const messages = entries.map(shownMessage);
    this.#set.read(messages, this.#world.nowMs(), node.name);
    this.#requireShownBefore(node, views, new Set(messages.map(({ name }) => name)));
    return entries;
  }

  /** Records what a process has shown: it is flushed, so the process must keep showing it. */
  #requireShownBefore(node: SimNode, views: Views, now: Set<string>): void {
    const gone = this.#shown.get(views)?.difference(now) ?? new Set<string>();
    const missing = [...gone].find((name) => !this.#mayBeErased(name));
    if (missing !== undefined) {
      throw new SafetyViolation('C7', `${node.name} does not show message ${missing} any more`);
    }
    this.#shown.set(views, now);
  }

  #answered(names: readonly string[], { results, token }: PublishOutcome, sinceMs: number, reader?: Reader): void {
    results.forEach(({ id, origin, seq, duplicate, heldBy, idMayChange }, i) => {
      const name = names[i];
      if (name !== undefined) this.#copies.set(name, (this.#copies.get(name) ?? new Set()).add(id));
      if (name !== undefined && idMayChange === false) this.#settledAt({ id, name, origin, seq });
      this.#world.requireHeld(origin, seq + 1, heldBy);
      if (duplicate) this.#world.situations.reached('publish repeated');
      else if (name !== undefined) {
        this.#acceptedAt(name, origin);
        this.#ids.set(name, id);
      }
      if (name !== undefined) this.#set.acknowledged({ name, origin, seq }, this.#world.nowMs());
    });
    reader?.published(
      results.map(({ id, origin, seq, duplicate }, i) => {
        // The publish time of a message from before this run is unknown.
        return { id, name: names[i] ?? '', origin, seq, sinceMs: duplicate ? 0 : sinceMs };
      }),
      decodeToken(token),
    );
  }

  /**
   * Whether some node may have erased the message by now, or all disks that held it failed. A reader may then have
   * passed its position at another node.
   */
  #mayMiss({ name, origin, seq, sinceMs }: OwnMessage): boolean {
    const ageMs = this.#world.nowMs() - sinceMs;
    const isOld = ageMs >= this.#world.settings.eraseAfterSeconds * 1_000;
    return this.#erased.has(name) || (isOld && this.#mayBeErased(name)) || seq >= this.#world.sizeLeft(origin);
  }

  #mayBeErased(name: string): boolean {
    return this.#erased.has(name) || isErased(this.#world.settings, topicOf(name));
  }

  #settledAt(message: ShownMessage & { readonly id: string }): void {
    if (this.#isSkewed) return;
    this.#settled.set(message.name, message);
    if (this.#accepted.has(message.name)) this.#world.situations.reached('key settled');
  }

  #requireSettled(
    node: SimNode,
    shown: readonly StoredEntry[],
    isGone: (place: Pick<ShownMessage, 'origin' | 'seq'>) => boolean,
  ): void {
    const ids = new Map(shown.map((entry) => [shownMessage(entry).name, entry.id]));
    for (const { name, id, ...place } of this.#settled.values()) {
      if (ids.get(name) === id || isGone(place) || this.#mayBeErased(name)) continue;
      const found = `${node.name} shows ${ids.get(name)} as message ${name}`;
      throw new SafetyViolation('C12', `${found}, but ${id} was reported as settled`);
    }
  }

  #acceptedAt(name: string, origin: string): void {
    if ((this.#accepted.get(name) ?? origin) !== origin) this.#world.situations.reached('one key at two nodes');
    this.#accepted.set(name, origin);
  }

  #refused(error: unknown): void {
    if (!(error instanceof GrapevineError)) throw error;
  }
}

/** Every third message with a key is a repeated job. */
function isRepeated(name: string): boolean {
  return Number(name) % 3 === 0;
}

/** The key of a message: few enough that most messages replace another one. */
function subjectOf(name: string): string {
  return `subject ${Number(name) % 7}`;
}

/** The same for every publish of one message. */
function topicOf(name: string): string {
  return `topic-${(name.charCodeAt(name.length - 1) + name.length) % topics}`;
}

function readAll(views: Views): StoredEntry[] {
  const entries: StoredEntry[] = [];
  for (let after = views.since(new Map(), new Set(), pageSize); ;) {
    entries.push(...after.items);
    if (!after.more) return entries;
    after = views.since(after.vector, new Set(), pageSize);
  }
}
