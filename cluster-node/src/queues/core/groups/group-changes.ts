import { normalFilter } from '@grapevine/shared/contracts/messages/message-filter.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Now } from '../../../replication/core/ports.ts';
import type { QueueEvent, Refusal } from '../events.ts';
import type { GroupQueue } from '../group-queue.ts';
import type { MessageReader } from '../message.ts';
import type { GroupRecord, GroupRules, LogRanges, Token } from '../records/records.ts';

/** A request that changes a group as a whole. */
export type Change = Extract<QueueEvent, { type: 'define' | 'remove' | 'replay' }>;

/** What the owner of a group does for a change. */
export interface ChangePlan {
  /** Empty if the change has happened already. */
  readonly records: readonly GroupRecord[];
  /**
   * What the records change.
   * - `nothing`: they repeat the rules, as when many workers define their group when they start.
   * - `limits`: how messages are delivered, but not which.
   * - `reading`: which messages the group reads, or their order.
   * - `progress`: which messages are settled.
   * - `existence`: the group ends.
   */
  readonly changes: 'nothing' | 'limits' | 'reading' | 'progress' | 'existence';
}

export interface ChangePorts {
  readonly queue: Pick<GroupQueue, 'state' | 'isIdle' | 'exists' | 'waiting' | 'leaseRecords'>;
  readonly reader: Pick<MessageReader, 'before'>;
  /** The sizes of the logs. */
  readonly applied: Vector;
  readonly nextToken: () => Token;
}

/** The type of the effect that reports a confirmed change. */
export const responseTo = { define: 'defined', remove: 'removed', replay: 'replayed' } as const;

/**
 * Returns the records for a change, or why it is refused. The state of the group has to include all earlier changes.
 */
export function planChange(change: Change, ports: ChangePorts, now: Now): ChangePlan | Refusal {
  if (change.type === 'define') return planDefinition(change, ports);
  return change.type === 'remove' ? planRemoval(ports) : planReplay(change.fromMs, ports, now);
}

/**
 * Returns records that restate the group as this node knows it. An unfinished change of an earlier owner then has no
 * effect if its records arrive later.
 */
export function planRestatement({ queue: { state }, applied, nextToken }: ChangePorts): ChangePlan {
  return { records: state.restatement(nextToken(), applied.keys()), changes: 'reading' };
}

function planDefinition(change: Extract<Change, { type: 'define' }>, ports: ChangePorts): ChangePlan | Refusal {
  const { state, isIdle } = ports.queue;
  const { group, isRemoved, isNew } = state;
  const rules = changedRules(isRemoved ? state.usualRules : state.rules, change.rules);
  // This is checked here, so that two definitions at the same time cannot set the limit and the topics separately.
  if (newlyLimited(state.rules, rules).some((topic) => change.mayLimit?.(topic) === false)) return 'forbidden-limit';
  const readsOtherwise = !isSameReading(state.rules, rules);
  if (readsOtherwise && (!isIdle || (state.hasProgress && !isRemoved))) return 'different-topics';
  const records: GroupRecord[] = [{ kind: 'define', group, token: ports.nextToken(), rules }];
  // What the removed group has settled does not matter to the new group.
  const replay = isRemoved ? ports.nextToken() : state.replay;
  if (isRemoved) records.push(...state.replayRecords(replay, publishedSince(0, ports)), state.holdsEnded(replay));
  const skipped = isNew && change.skipBeforeMs !== undefined ? ports.reader.before(change.skipBeforeMs) : undefined;
  if (skipped !== undefined) {
    const settled = Array.from(skipped, ([origin, size]) => ({ origin, ranges: [[0, size] as const] }));
    records.push({ kind: 'settle', group, replay, settled });
  }
  if (readsOtherwise) return { records, changes: 'reading' };
  if (skipped !== undefined) return { records, changes: 'progress' };
  return { records, changes: !isNew && hasSameLimits(state.rules, rules) ? 'nothing' : 'limits' };
}

/**
 * Returns the rules after a definition. A filter belongs to its topics, so a definition that gives topics but no filter
 * removes the current filter.
 */
function changedRules(current: GroupRules, given: Partial<GroupRules>): GroupRules {
  const { filter: changed, ...rules } = { ...current, ...given };
  const filter = normalFilter(given.topics === undefined ? changed : given.filter);
  return filter === undefined ? rules : { ...rules, filter };
}

/**
 * Returns the topics for which a definition sets `maxDepth`, changes it, or may extend the limit to additional
 * messages.
 */
function newlyLimited(before: GroupRules, after: GroupRules): readonly string[] {
  if (after.maxDepth === undefined) return [];
  const keepsFilter = before.filter === undefined || JSON.stringify(before.filter) === JSON.stringify(after.filter);
  const limited = after.maxDepth === before.maxDepth && keepsFilter ? before.topics : [];
  return after.topics.filter((topic) => !limited.includes(topic));
}

function planRemoval({ queue: { state, exists }, nextToken }: ChangePorts): ChangePlan | Refusal {
  if (state.isRemoved) return { records: [], changes: 'nothing' };
  if (!exists) return 'no-group';
  const rules = { ...state.usualRules, topics: [] };
  return { records: [{ kind: 'define', group: state.group, token: nextToken(), rules }], changes: 'existence' };
}

function planReplay(fromMs: number, ports: ChangePorts, now: Now): ChangePlan | Refusal {
  const { state, exists } = ports.queue;
  if (state.isRemoved || !exists) return 'no-group';
  const token = ports.nextToken();
  // The current leases are written again with the replay's token. A lease from before the replay would be treated as
  // ended if its message has ever been settled. An earlier owner's lease is in the queue once its message is loaded.
  ports.queue.waiting.loadHeld(now);
  const leases = ports.queue.leaseRecords(token, now);
  return { records: [...leases, ...state.replayRecords(token, publishedSince(fromMs, ports))], changes: 'progress' };
}

function publishedSince(wallMs: number, { reader, applied }: ChangePorts): LogRanges[] {
  const before = reader.before(wallMs);
  return Array.from(applied, ([origin, size]) => {
    return { origin, ranges: [[Math.min(size, before.get(origin) ?? 0), size]] };
  });
}

/** Whether two groups agree in all rules but their topics, whose order does not matter. */
function hasSameLimits(a: GroupRules, b: GroupRules): boolean {
  const names = Object.keys({ ...a, ...b }) as (keyof GroupRules)[];
  return names.every((name) => name === 'topics' || JSON.stringify(a[name]) === JSON.stringify(b[name]));
}

/** Whether two groups would deliver the same messages in the same order. */
export function isSameReading(a: GroupRules, b: GroupRules): boolean {
  const hasSameTopics = a.topics.length === b.topics.length && a.topics.every((topic) => b.topics.includes(topic));
  const hasSameOrder = a.isOrdered === b.isOrdered && a.isOrderedAcrossAuthors === b.isOrderedAcrossAuthors;
  return hasSameTopics && hasSameOrder && JSON.stringify(a.filter) === JSON.stringify(b.filter);
}
