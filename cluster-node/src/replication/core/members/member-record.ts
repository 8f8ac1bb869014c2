import type { MemberDigest } from '../../../network/wire/messages.ts';

/**
 * With equal heartbeats, the state with the higher rank wins. Bad news is newer, and only the member itself reports
 * `left`.
 */
const ranks: Readonly<Record<MemberDigest['state'], number>> = { alive: 0, suspect: 1, dead: 2, left: 3 };

/**
 * Whether record `a` replaces record `b` of the same name. The rules define a total order. So nodes that have seen the
 * same records keep the same record, regardless of the order and number of messages.
 *
 * - M1: The later start wins (`isLaterStart`).
 * - M2: The higher incarnation wins. Only the member itself raises its incarnation.
 * - M3: The higher heartbeat wins, because it is newer than a suspicion or death with a lower heartbeat. So a node that
 *   was cut off cannot convince other nodes that they are dead, and replayed records cannot revive dead members.
 * - M4: `left` wins over `dead`, `dead` over `suspect`, and `suspect` over `alive`.
 * - M5: Any other difference cannot come from one member. The greater text wins, so that all nodes agree.
 */
export function supersedes(a: MemberDigest, b: MemberDigest): boolean {
  if (!isSameStart(a, b)) return isLaterStart(a, b);
  if (a.incarnation !== b.incarnation) return a.incarnation > b.incarnation;
  if (a.heartbeat !== b.heartbeat) return a.heartbeat > b.heartbeat;
  if (a.state !== b.state) return ranks[a.state] > ranks[b.state];
  return restOf(a) > restOf(b);
}

/**
 * Whether the process of `a` started after the process of `b`. If both started in the same millisecond, the greater
 * origin is treated as later.
 */
export function isLaterStart(a: MemberDigest, b: MemberDigest): boolean {
  return a.bootEpoch === b.bootEpoch ? a.origin > b.origin : a.bootEpoch > b.bootEpoch;
}

export function isSameStart(a: MemberDigest, b: MemberDigest): boolean {
  return a.bootEpoch === b.bootEpoch && a.origin === b.origin;
}

/** Whether the member is dead or has left. */
export function isGone({ state }: MemberDigest): boolean {
  return state === 'dead' || state === 'left';
}

/**
 * The heartbeat of members that an operator has told the cluster to forget. No process reaches this number: that would
 * take a million years. So the record wins over all other records of the same start (M3), until the member itself
 * refutes it with a higher incarnation. Nodes that do not know this marker see a member that has left.
 */
const forgottenHeartbeat = 2 ** 48 - 1;

/** Returns the record that makes every node forget a member that is gone. */
export function forgottenRecord(gone: MemberDigest): MemberDigest {
  return { ...gone, state: 'left', heartbeat: forgottenHeartbeat, catchingUp: false };
}

/** Whether an operator has told the cluster to forget this member. */
export function isForgotten({ state, heartbeat }: MemberDigest): boolean {
  return state === 'left' && heartbeat === forgottenHeartbeat;
}

function restOf({ versions, udp, http, tls, catchingUp }: MemberDigest): string {
  return [versions.lowest, versions.highest, udp.host, udp.port, http.host, http.port, tls, catchingUp].join(' ');
}
