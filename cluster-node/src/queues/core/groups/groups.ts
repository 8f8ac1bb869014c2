import { isDeadLetterTopic } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import type { GroupRecord, Token } from '../records/records.ts';
import { GroupState } from './group-state.ts';

export interface GroupTopics {
  readonly name: string;
  readonly topics: readonly string[];
  /** The last replay, which has made settled messages of these topics jobs again. */
  readonly replay: Token;
}

/** The state of every group that the log mentions, or that has workers. */
export class Groups {
  readonly #groups = new Map<string, GroupState>();
  /** The groups of each topic. The map has only groups that the log mentions. */
  readonly #byTopic = new Map<string, Set<GroupState>>();
  /** The topics in all definitions that were applied, including definitions that later definitions have replaced. */
  readonly #definedTopics = new Set<string>();

  /** The names of all groups, in alphabetical order. */
  names(): string[] {
    return [...this.#groups.keys()].sort();
  }

  all(): Iterable<GroupState> {
    return this.#groups.values();
  }

  /** The topics of each group that the log mentions, except the groups of dead letters. */
  topicsOfAll(): GroupTopics[] {
    return Array.from(this.all())
      .filter((state) => !state.isEmpty && !isDeadLetterTopic(state.group))
      .map(({ group, rules, replay }) => ({ name: group, topics: rules.topics, replay }));
  }

  find(group: string): GroupState | undefined {
    return this.#groups.get(group);
  }

  /** Returns the state of a group, which stays the same object until `forget`. */
  get(group: string): GroupState {
    return this.#groups.getOrInsertComputed(group, () => new GroupState(group));
  }

  /** Call this when the group has no workers any more. */
  forget(state: GroupState): void {
    if (state.isEmpty) this.#groups.delete(state.group);
  }

  apply(record: GroupRecord): void {
    const state = this.get(record.group);
    const before = state.isEmpty ? [] : state.rules.topics;
    state.apply(record);
    if (record.kind === 'define') for (const topic of record.rules.topics) this.#definedTopics.add(topic);
    const { topics } = state.rules;
    if (topics === before) return;
    for (const topic of before) {
      const readers = this.#byTopic.get(topic);
      readers?.delete(state);
      if (readers?.size === 0) this.#byTopic.delete(topic);
    }
    for (const topic of topics) this.#byTopic.getOrInsert(topic, new Set()).add(state);
  }

  /** Whether the records name a group that reads the topic, has read it, or has its name. */
  mention(topic: string): boolean {
    return this.#definedTopics.has(topic) || this.find(topic)?.isEmpty === false;
  }

  /** The groups that read a topic. */
  reading(topic: string): Iterable<GroupState> {
    return this.#byTopic.get(topic) ?? [];
  }

  /**
   * Whether some group still has to process a message. Retention must not erase such a message, but can send `expire`
   * to the owner.
   */
  isNeeded(topic: string, position: LogPosition): boolean {
    // Retention asks this for every message that it erases, and most topics have no groups.
    return this.#byTopic.has(topic) && this.needing(topic, position).length > 0;
  }

  /**
   * Returns the names of the groups that have to process a message. Dead letters are not included: they wait for an
   * operator.
   */
  needing(topic: string, position: LogPosition): string[] {
    return Array.from(this.reading(topic))
      .filter((state) => !isDeadLetterTopic(state.group) && !state.isSettled(position))
      .map(({ group }) => group);
  }
}
