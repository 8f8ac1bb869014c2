import type {
  GroupList,
  GroupReport,
  GroupSummary,
  ListPart,
  WaitingMessage,
} from '@grapevine/shared/contracts/queues/queue-api.ts';
import { deadLetterTopic, jobKeyOf } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import { orCorrupted, unlessCorrupted } from '../../../store/corruption.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import { idAt } from '../../../store/stored-log.ts';
import type { PostedMessage } from '../../../views/postings.ts';
import type { Views } from '../../../views/views.ts';
import { GroupState } from '../../core/groups/group-state.ts';
import type { WaitingReason } from '../../core/waiting/waiting-reason.ts';
import type { GroupFilter } from '../access-filters.ts';
import type { QueueDriver, QueueNode } from '../queue-driver.ts';
import { topicAmong } from '../reading/topic-walk.ts';
import { BacklogDepths } from './backlog-depths.ts';
import type { NewQueues } from './new-queues.ts';
import { cursorOf, positionAtCursor } from './position-cursor.ts';
import { unsettledMessages } from './unsettled-messages.ts';
import type { WorkerActivity } from './worker-activity.ts';

export interface GroupReportsParts {
  readonly driver: QueueDriver;
  readonly node: Pick<QueueNode, 'members'>;
  readonly newQueues: Pick<NewQueues, 'names'>;
  readonly views: Pick<Views, 'entry'>;
  /** Everything that is flushed. */
  readonly store: KeyValueReader;
}

/** Messages that the filter of a group can skip in one page, which then ends early. */
const maxSkipped = 10_000;

/** Describes groups: how much they have to do, and what each message waits for. */
export class GroupReports {
  readonly #parts: GroupReportsParts;
  readonly #activity: WorkerActivity;
  readonly #depths: BacklogDepths;

  constructor(parts: GroupReportsParts, activity: WorkerActivity) {
    this.#parts = parts;
    this.#activity = activity;
    this.#depths = new BacklogDepths(parts.store, parts.driver.clock);
  }

  /**
   * Returns the groups and new queues in the log whose names follow `after`. It leaves out:
   * - removed groups;
   * - groups of dead letters, which are reported with the group that they belong to;
   * - groups that have workers but no records: only their owners know them, and the list must be the same at every
   *   node.
   */
  async list({ limit, after = '' }: ListPart, isVisible: GroupFilter): Promise<GroupList> {
    const { driver, newQueues } = this.#parts;
    const recorded = driver.queues.groups().filter((name) => !this.#stateOf(name).isEmpty);
    const all = [...recorded, ...newQueues.names()].sort();
    const deadLetters = new Set(all.map(deadLetterTopic));
    const isListed = (name: string): boolean => {
      const { rules, isRemoved } = this.#stateOf(name);
      return name > after && !isRemoved && !deadLetters.has(name) && isVisible(name, rules.topics);
    };
    const names = all.filter(isListed);
    const groups: GroupSummary[] = [];
    for (const group of names.slice(0, limit)) groups.push(await this.#summary(group));
    return { groups, next: names.length > limit ? (groups.at(-1)?.group ?? null) : null };
  }

  /** Returns the state of a group that this node owns, and its unsettled messages after the cursor `after`. */
  async report(group: string, { limit, after }: ListPart): Promise<GroupReport> {
    const { driver, store } = this.#parts;
    driver.queues.inspect(group, driver.now());
    const summary = await this.#summary(group);
    const start = after === undefined ? undefined : positionAtCursor(after);
    const page: { readonly message: WaitingMessage; readonly cursor: string }[] = [];
    let next: string | undefined;
    let skipped = 0;
    for await (const position of unsettledMessages(store, this.#stateOf(group), start)) {
      // Only the owner knows why messages wait.
      if (driver.queues.inFlight(group) === undefined) throw moved(group);
      if (position.isSkipped === true && ++skipped === maxSkipped) {
        next = cursorOf(position);
        break;
      }
      const message = position.isSkipped === true ? undefined : this.#describe(group, position);
      if (message === undefined) continue;
      // Finding one message more than fits shows that there is a next page.
      if (page.length === limit) {
        next = page.at(-1)?.cursor;
        break;
      }
      page.push({ message, cursor: cursorOf(position) });
    }
    const unsettled = page.map(({ message }) => message);
    return { ...summary, owner: driver.nodeName, inFlight: summary.inFlight ?? 0, unsettled, next: next ?? null };
  }

  async #summary(group: string): Promise<GroupSummary> {
    const { driver, node } = this.#parts;
    const state = this.#stateOf(group);
    const { topics, keepsResults = false, isOrderedAcrossAuthors = false, ...limits } = state.rules;
    // Without enough voters, the owner cannot deliver.
    const ownerOrigin = driver.hasQuorum ? driver.queues.ownerOf(group) : undefined;
    const owner =
      node.members().find(({ origin, state: now }) => origin === ownerOrigin && now === 'alive')?.name ?? null;
    const { depth, oldestMs } = await this.#depths.of(state);
    const { depth: deadLetters } = await this.#depths.of(this.#stateOf(deadLetterTopic(group)));
    const inFlight = driver.queues.inFlight(group) ?? null;
    const rules = {
      ...limits,
      topics: [...topics],
      keepResults: keepsResults,
      orderAcrossAuthors: isOrderedAcrossAuthors,
    };
    const summary = { group, owner, ...rules, depth, oldestMs, retrying: state.retrying, deadLetters, inFlight };
    return inFlight === null ? summary : { ...summary, activity: this.#activity.of(group) };
  }

  #stateOf(group: string): GroupState {
    return this.#parts.driver.queues.state(group) ?? new GroupState(group);
  }

  /** Returns undefined if the message was settled or erased meanwhile. */
  #describe(group: string, position: PostedMessage): WaitingMessage | undefined {
    const { driver, store } = this.#parts;
    const stored = orCorrupted(() => this.#parts.views.entry(position.origin, position.seq));
    const waiting = driver.queues.explain(group, position, driver.now());
    if (stored === undefined || waiting === undefined) return undefined;
    const state = this.#stateOf(group);
    const { attempts = 0, reason } = state.failure(position) ?? {};
    const history = { publishedMs: hlcMs(position.hlc), attempts, reason };
    if (stored !== 'damaged') {
      const { id, entry } = stored;
      return { id, topic: entry.topic, key: jobKeyOf(entry) ?? null, ...history, ...this.#waiting(waiting) };
    }
    const id = this.#idOf(position);
    const topic = topicAmong(store, state.rules.topics, position);
    if (id === undefined || topic === undefined) return undefined;
    const isDelivered = waiting.kind === 'in-flight' || waiting.kind === 'recording';
    return { id, topic, key: null, ...history, ...(isDelivered ? this.#waiting(waiting) : { why: 'damaged' }) };
  }

  /** The Merkle tree also has the ids of corrupted messages. */
  #idOf({ origin, seq }: LogPosition): string | undefined {
    return unlessCorrupted(() => idAt(this.#parts.store, origin, seq)?.toHex());
  }

  #waiting(reason: WaitingReason): Pick<WaitingMessage, 'why' | 'atMs' | 'behind'> {
    switch (reason.kind) {
      case 'in-flight':
      case 'previous-owner':
      case 'repair':
      case 'rate-limit':
        return { why: reason.kind, atMs: reason.untilMs };
      case 'retry':
      case 'scheduled':
        return { why: reason.kind, atMs: reason.atMs };
      case 'key': {
        const behind = this.#idOf(reason.behind);
        return behind === undefined ? { why: reason.kind } : { why: reason.kind, behind };
      }
      default:
        return { why: reason.kind };
    }
  }
}

function moved(group: string): GrapevineError {
  return new GrapevineError('UNAVAILABLE', `The group ${group} is moving to another node.`, { retryAfterSeconds: 1 });
}
