import type { Now } from '../../../replication/core/ports.ts';
import type { Lease, Message } from '../message.ts';
import type { GroupRecord, Hold, Token } from './records.ts';

/**
 * Returns the records from which the next owner learns the leases of messages, and the calls that asked for them.
 * `replay`: the group's last replay.
 */
export function leaseRecords(group: string, replay: Token, messages: readonly Message[], now: Now): GroupRecord[] {
  const leases = messages.flatMap((message) =>
    message.lease === undefined ? [] : [{ hold: holdOf(message, message.lease, now), call: message.lease.call }],
  );
  if (leases.length === 0) return [];
  const records: GroupRecord[] = [];
  for (const [call, some] of Map.groupBy(leases, (lease) => lease.call)) {
    if (call === undefined) continue;
    const deliveries = some.map(({ hold: { origin, seq, token } }) => ({ origin, seq, token }));
    records.push({ kind: 'call', group, call, deliveries });
  }
  return [...records, { kind: 'hold', group, replay, holds: leases.map(({ hold }) => hold) }];
}

export function holdOf({ position: { origin, seq }, runMs }: Message, lease: Lease, { monotonicMs }: Now): Hold {
  const { token, attempt, sinceMs, untilMs } = lease;
  const leaseMs = Math.max(0, untilMs - monotonicMs);
  return { origin, seq, runMs, token, attempt, heldMs: monotonicMs - sinceMs, leaseMs };
}
