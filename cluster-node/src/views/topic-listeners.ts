import type { Topic } from '@grapevine/shared/contracts/node-api.ts';
import { erasuresTopic, isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { Change } from '../store/key-value.ts';
import { listedTopic } from '../store/keys.ts';
import { decodeTopicRecord, emptyTopic, topicOf } from './topic-record.ts';

/** `hasErasures`: whether the write has records of erasures, which can hide messages of other topics too. */
export type TopicListener = (changed: readonly Topic[], hasErasures: boolean) => void;

/** Tells listeners which topics a write has changed. */
export class TopicListeners {
  readonly #listeners = new Set<TopicListener>();

  /** Returns a function that removes the listener. */
  add(listener: TopicListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Notifies listeners of the topics in `changes`, which are flushed now. */
  announce(changes: Iterable<Change>): void {
    if (this.#listeners.size === 0) return;
    const changed: Topic[] = [];
    let hasErasures = false;
    for (const { table, key, value } of changes) {
      if (table !== 'topics') continue;
      const name = listedTopic(key);
      hasErasures ||= name === erasuresTopic;
      if (name === undefined || isInternalTopic(name)) continue;
      changed.push(topicOf(name, value === undefined ? emptyTopic : decodeTopicRecord(name, value)));
    }
    if (changed.length > 0 || hasErasures) for (const listener of this.#listeners) listener(changed, hasErasures);
  }
}
