import type { Draft } from '@grapevine/shared/contracts/messages/message.ts';
import { asksForResult, isDeadLetterTopic, timeHeaders } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { newQueuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { LocalEntry } from '../../../log/archived-record.ts';
import type { ExpiringRecords } from '../../../retention/record-eraser.ts';
import { unlessCorrupted } from '../../../store/corruption.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import type { CheckedSegment } from '../../../store/log-store.ts';
import { entryReader } from '../../../store/stored-log.ts';
import { walkForward } from '../../../views/postings.ts';
import { jsonIn, jsonRecord } from '../../../views/records/json-record.ts';
import type { Views } from '../../../views/views.ts';
import type { QueueDriver, QueueNode } from '../queue-driver.ts';
import { OwnerRequests } from '../requests/owner-requests.ts';

interface NewQueuesParts {
  readonly driver: QueueDriver;
  readonly node: Pick<QueueNode, 'append' | 'members'>;
  readonly store: KeyValueReader;
  readonly views: Pick<Views, 'topic'>;
}

/**
 * The most queues without a group that are tracked. Each such queue is a problem for an operator, so more would tell
 * nothing new.
 */
const maxQueues = 100;
/** Time between two attempts to give the new queues an owner, in milliseconds. An attempt can take about as long. */
const claimMs = 2_000;
/** Time for which a full list is not counted again, in milliseconds. A count reads the record of each of its topics. */
const recountMs = 1_000;

/**
 * Tracks *new queues*: topics that have jobs, but no group yet. For each such topic, a node writes a *note*, an
 * internal record in its log that only makes the queue visible. A note is not a group, so retention keeps no messages
 * for it. The note ends permanently once any group reads the topic.
 */
export class NewQueues {
  /** Lets retention erase obsolete notes. A service that keeps inventing topics would otherwise fill the disks. */
  readonly expiringNotes: ExpiringRecords = {
    name: 'notes of new queues',
    topic: newQueuesTopic,
    isObsolete: (note, _nowMs, { batch }) => this.#isObsolete(note, batch),
    beforeErasing: () => {
      this.#noted = undefined;
    },
    everyMs: 300_000,
  };
  readonly #parts: NewQueuesParts;
  /** The topics of the notes that may still count; undefined if the notes have to be read again. */
  #noted: Set<string> | undefined;
  readonly #writing = new Set<string>();
  #claimAtMs = 0;
  #fullUntilMs = 0;

  constructor(parts: NewQueuesParts) {
    this.#parts = parts;
  }

  names(): string[] {
    return [...this.#notes()].filter((topic) => this.#hasNoGroup(topic));
  }

  /** Call this after a publish. Only callers who may write a topic make it a queue, not end users. Never rejects. */
  async note(identity: Identity, messages: readonly Draft[]): Promise<void> {
    const { driver, node } = this.#parts;
    if (!messages.some(isJob) || driver.clock.monotonicMs() < this.#fullUntilMs) return;
    const ofJobs = new Set(messages.filter(isJob).map(({ topic }) => topic));
    const unnoted = [...ofJobs].filter(
      (topic) => this.#needsNote(topic) && topicAccess(identity, 'messages:write').allows(topic),
    );
    if (unnoted.length === 0) return;
    const room = Math.max(0, maxQueues - this.names().length - this.#writing.size);
    if (room === 0) {
      this.#fullUntilMs = driver.clock.monotonicMs() + recountMs;
      return;
    }
    const topics = unnoted.slice(0, room);
    for (const topic of topics) this.#writing.add(topic);
    const notes = topics.map((topic) => jsonRecord(newQueuesTopic, `node:${driver.nodeName}`, [topic]));
    // After a failure, the next job tries again.
    await node.append(notes, 'new').catch(() => undefined);
    for (const topic of topics) this.#writing.delete(topic);
  }

  committed(segments: readonly CheckedSegment[]): void {
    for (const { entries } of segments) {
      for (const entry of entries) {
        if (entry?.topic !== newQueuesTopic) continue;
        for (const topic of topicsIn(entry)) this.#noted?.add(topic);
        this.#claimAtMs = 0;
      }
    }
  }

  /** Call this after every step of the node. Only an owner counts a queue for the metrics, and knows its workers. */
  review(): void {
    const { driver } = this.#parts;
    if (driver.clock.monotonicMs() < this.#claimAtMs) return;
    this.#claimAtMs = driver.clock.monotonicMs() + claimMs;
    for (const topic of this.#notes()) if (this.#hasHadGroup(topic)) this.#noted?.delete(topic);
    for (const topic of this.names().filter((name) => driver.queues.ownerOf(name) === undefined)) {
      // Every node tries to give the queue an owner. Only the node that should own it succeeds, so errors are ignored.
      new OwnerRequests(this.#parts).requireOwnership(topic).catch(() => undefined);
    }
  }

  #needsNote(topic: string): boolean {
    return !this.#writing.has(topic) && !this.#notes().has(topic) && this.#hasNoGroup(topic);
  }

  #hasHadGroup(topic: string): boolean {
    const { driver } = this.#parts;
    return driver.hasStarted && driver.queues.known.groups.mention(topic);
  }

  #hasNoGroup(topic: string): boolean {
    const { driver, views } = this.#parts;
    if (!driver.hasStarted || isDeadLetterTopic(topic) || this.#hasHadGroup(topic)) return false;
    return (unlessCorrupted(() => views.topic(topic))?.count ?? 0) > 0;
  }

  /** An empty topic may get jobs again, so its note stays until enough newer notes have displaced it. */
  #isObsolete(note: LocalEntry, store: KeyValueReader): boolean {
    const open = topicsIn(note).filter((topic) => !this.#hasHadGroup(topic));
    if (open.length === 0) return true;
    if (open.some((topic) => (this.#parts.views.topic(topic)?.count ?? 0) > 0)) return false;
    return walkForward(store, newQueuesTopic, note).take(maxQueues).toArray().length === maxQueues;
  }

  #notes(): ReadonlySet<string> {
    const { store } = this.#parts;
    this.#noted ??= unlessCorrupted(() => {
      const notes = [...walkForward(store, newQueuesTopic)].map(entryReader(store));
      return new Set(notes.filter((note) => note !== undefined).flatMap(topicsIn));
    });
    return this.#noted ?? new Set();
  }
}

function topicsIn(note: Pick<LocalEntry, 'body'>): string[] {
  return [jsonIn(note)].flat().filter((topic) => typeof topic === 'string');
}

/** Only a worker returns a result or waits for a time, so a message that asks for either is meant for a worker. */
function isJob({ headers }: Draft): boolean {
  return asksForResult(headers) || timeHeaders.some((name) => headers[name] !== undefined);
}
