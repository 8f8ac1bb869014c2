import type { MessageCount } from '@grapevine/shared/contracts/messages/message-count.ts';
import type { Topic } from '@grapevine/shared/contracts/node-api.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { TopicAccess, TopicRange } from '@grapevine/shared/identity/topic-access.ts';
import type { StoredEntry } from '../stored-entry.ts';
import type { Page, PageQuery } from '../topic-pages.ts';
import type { Views } from '../views.ts';
import type { ReadProgress } from './read-progress.ts';

/** What a caller can read. */
export type ReadableViews = Pick<
  Views,
  | 'vector'
  | 'reach'
  | 'topics'
  | 'topic'
  | 'page'
  | 'unread'
  | 'newestSince'
  | 'message'
  | 'locate'
  | 'since'
  | 'stateSince'
  | 'erasures'
>;

/** Sorts after every character of topic names. */
const afterNames = '\u{7f}';
/** Returns the views as a caller with this access sees them: topics that it may not read do not exist. */
export function readableViews(views: Views, access: TopicAccess): ReadableViews {
  return access.isUnlimited ? views : new LimitedViews(views, access);
}

class LimitedViews implements ReadableViews {
  readonly #views: Views;
  readonly #access: TopicAccess;

  constructor(views: Views, access: TopicAccess) {
    this.#views = views;
    this.#access = access;
  }

  vector(): Vector {
    return this.#views.vector();
  }

  reach(): ReturnType<Views['reach']> {
    return this.#views.reach();
  }

  topics(limit: number, after = ''): Topic[] {
    const topics: Topic[] = [];
    for (const range of this.#access.ranges) {
      if (topics.length >= limit) break;
      topics.push(...this.#topicsIn(range, limit - topics.length, after));
    }
    return topics;
  }

  topic(name: string): Topic | undefined {
    return this.#access.allows(name) ? this.#views.topic(name) : undefined;
  }

  page(query: PageQuery): Page {
    return this.#access.allows(query.topic)
      ? this.#views.page(query)
      : { items: [], hasNext: false, hasPrevious: false };
  }

  unread(topic: string, read: ReadProgress | Vector): MessageCount {
    return this.#access.allows(topic) ? this.#views.unread(topic, read) : { count: 0, exact: true };
  }

  newestSince(topic: string, since: Vector): ReturnType<Views['newestSince']> {
    return this.#access.allows(topic) ? this.#views.newestSince(topic, since) : [];
  }

  message(id: string): StoredEntry | undefined {
    const stored = this.#views.message(id);
    return stored !== undefined && this.#access.allows(stored.entry.topic) ? stored : undefined;
  }

  /** Does not find messages that retention has erased, because their topics are unknown. */
  locate(id: string): ReturnType<Views['locate']> {
    const topic = this.#views.topicOfMessage(id);
    return topic !== undefined && this.#access.allows(topic) ? this.#views.locate(id) : undefined;
  }

  since(...[since, topics, limit, , isWanted]: Parameters<Views['since']>): ReturnType<Views['since']> {
    return this.#views.since(since, topics, limit, this.#access, isWanted);
  }

  stateSince(...[since, topics, limit, , isWanted]: Parameters<Views['since']>): ReturnType<Views['since']> {
    return this.#views.stateSince(since, topics, limit, this.#access, isWanted);
  }

  erasures(since: Vector, until: Vector, topics: ReadonlySet<string>): ReturnType<Views['erasures']> {
    return this.#views.erasures(since, until, topics, this.#access);
  }

  #topicsIn({ start, isPrefix }: TopicRange, limit: number, after: string): Topic[] {
    const first = start > after ? this.#views.topic(start) : undefined;
    const found = first === undefined ? [] : [first];
    const end = start + afterNames;
    if (!isPrefix || found.length === limit || after >= end) return found;
    return [...found, ...this.#views.topics(limit - found.length, start > after ? start : after, end)];
  }
}
