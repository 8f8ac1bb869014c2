import {
  type Claim,
  type ListEntry,
  listedMembers,
  listLifeMs,
  type MemberList,
  type RelayedMember,
  type RelayUpdate,
} from '@grapevine/shared/contracts/cluster/relay.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/**
 * This many sessions of each principal are listed before any additional session of any principal: a person has a few
 * devices and tabs.
 */
const sessionsPerPrincipal = 5;

/**
 * The most copies of presence lists on this node. Each BFF has one copy here, and for a few seconds two. Each BFF
 * limits the length of its own list.
 */
const maxCopies = 1_024;

interface Copy {
  readonly source: string;
  readonly entries: Map<number, ListEntry>;
  seq: number;
  expiresMs: number;
}

/** What the presence lists of all BFFs say about one topic. */
interface Room {
  /** The source of each entry that watches the topic. */
  readonly watches: Map<ListEntry, string>;
  /** What the lists claim about the state of each present member, by the member's id. */
  readonly claims: Map<string, Set<Claim>>;
  /** By id, in the order in which they joined. */
  readonly members: Map<string, RelayedMember>;
}

/** A node's copies of the lists of BFFs, and the members of each topic that follow from them. Times are monotonic. */
export class ListCopies {
  readonly #copies = new Map<string, Copy>();
  readonly #rooms = new Map<string, Room>();
  readonly #onNews: (source: string, topic: string) => void;

  /** `onNews` is called when a BFF has to be told the members of a topic. */
  constructor(onNews: (source: string, topic: string) => void) {
    this.#onNews = onNews;
  }

  get size(): number {
    return this.#copies.size;
  }

  /** When `expire` has to be called next; infinite without copies. */
  get nextExpiryMs(): number {
    return Math.min(...this.#copies.values().map(({ expiresMs }) => expiresMs));
  }

  /** Returns whether the copy exists. Throws `OVERLOADED` if a new copy would exceed the limit. */
  update({ source, copy: number, seq, added, removed }: RelayUpdate, nowMs: number): boolean {
    const id = `${number} ${source}`;
    const copy = this.#copies.get(id) ?? (seq === 0 ? this.#create(id, source) : undefined);
    if (copy === undefined) return false;
    // The BFF has given up waiting for this update, and has repeated its changes in a later update.
    if (seq <= copy.seq) return true;
    copy.seq = seq;
    copy.expiresMs = nowMs + listLifeMs;
    for (const entry of added) this.#add(copy, entry);
    for (const key of removed) this.#remove(copy, key);
    return true;
  }

  expire(nowMs: number): void {
    for (const [id, copy] of this.#copies) {
      if (copy.expiresMs > nowMs) continue;
      this.#copies.delete(id);
      for (const key of copy.entries.keys()) this.#remove(copy, key);
    }
  }

  membersOf(topic: string): MemberList {
    const members = this.#rooms.get(topic)?.members;
    return { count: members?.size ?? 0, members: members === undefined ? [] : listedOf(members) };
  }

  /** Returns the sources that watch a topic. */
  watchersOf(topic: string): ReadonlySet<string> {
    return new Set(this.#rooms.get(topic)?.watches.values());
  }

  /** Returns the topics that a source watches. */
  watchedBy(source: string): Iterable<string> {
    return this.#copies
      .values()
      .filter((copy) => copy.source === source)
      .flatMap(({ entries }) => entries.values())
      .filter(({ claim }) => claim === undefined)
      .map(({ topic }) => topic);
  }

  #create(id: string, source: string): Copy {
    if (this.#copies.size >= maxCopies) {
      const message = `This node already has the presence lists of ${maxCopies} BFFs, which is the limit.`;
      throw new GrapevineError('OVERLOADED', message, { retryAfterSeconds: 1 });
    }
    return this.#copies.getOrInsert(id, { source, entries: new Map(), seq: -1, expiresMs: 0 });
  }

  #add({ source, entries }: Copy, entry: ListEntry): void {
    const { key, topic, claim } = entry;
    if (entries.has(key)) return;
    entries.set(key, entry);
    const room = this.#rooms.getOrInsertComputed(topic, emptyRoom);
    if (claim === undefined) {
      room.watches.set(entry, source);
      this.#onNews(source, topic);
    } else {
      room.claims.getOrInsert(claim.id, new Set()).add(claim);
      this.#settle(topic, room, claim.id);
    }
  }

  #remove({ entries }: Copy, key: number): void {
    const entry = entries.get(key);
    const room = entry && this.#rooms.get(entry.topic);
    if (entry === undefined || room === undefined) return;
    entries.delete(key);
    const { topic, claim } = entry;
    if (claim === undefined) {
      room.watches.delete(entry);
    } else {
      room.claims.get(claim.id)?.delete(claim);
      this.#settle(topic, room, claim.id);
    }
    if (room.watches.size + room.claims.size === 0) this.#rooms.delete(topic);
  }

  /**
   * Sets a member's state to the state in the newest claim about it, or removes the member if there is no such state.
   */
  #settle(topic: string, { claims, members, watches }: Room, id: string): void {
    const newest = newestOf(claims.get(id) ?? []);
    if (newest === undefined) claims.delete(id);
    if ((newest?.state ?? undefined) === members.get(id)?.state) return;
    if (newest === undefined || newest.state === null) members.delete(id);
    else members.set(id, { id, author: newest.author, state: newest.state });
    for (const source of watches.values()) this.#onNews(source, topic);
  }
}

function emptyRoom(): Room {
  return { watches: new Map(), claims: new Map(), members: new Map() };
}

/** Returns the claim that was made last. Of claims with the same time, that is the last claim in `claims`. */
function newestOf(claims: Iterable<Claim>): Claim | undefined {
  let newest: Claim | undefined;
  for (const claim of claims) if (newest === undefined || claim.madeMs >= newest.madeMs) newest = claim;
  return newest;
}

/**
 * Returns the members that a list shows, in the order in which they joined. One principal with many sessions cannot
 * hide the other principals.
 */
function listedOf(members: ReadonlyMap<string, RelayedMember>): RelayedMember[] {
  if (members.size <= listedMembers) return [...members.values()];
  const listedCounts = new Map<string, number>();
  const seen: { readonly member: RelayedMember; readonly isListedFirst: boolean }[] = [];
  let free = listedMembers;
  for (const member of members.values()) {
    const taken = listedCounts.get(member.author) ?? 0;
    const isListedFirst = taken < sessionsPerPrincipal;
    listedCounts.set(member.author, taken + 1);
    seen.push({ member, isListedFirst });
    if (isListedFirst && --free === 0) break;
  }
  return seen.filter(({ isListedFirst }) => isListedFirst || free-- > 0).map(({ member }) => member);
}
