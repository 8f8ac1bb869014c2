import type { Member, MembersResponse } from '@grapevine/shared/contracts/node-api.ts';
import type { Logger } from 'pino';
import type { MemberDigest } from '../network/wire/messages.ts';
import type { MembershipNotice } from './core/events.ts';
import { type Replica, supersededBy } from './core/replica.ts';

/** The fields that a node knows only about itself. */
export type OwnReport = Required<
  Pick<
    Member,
    | 'messages'
    | 'startedMs'
    | 'version'
    | 'commit'
    | 'catchUp'
    | 'quarantined'
    | 'mendedViews'
    | 'forks'
    | 'brokenObjects'
    | 'trouble'
  >
>;

/** Returns all members that `replica` knows, this node first, with the fields that gossip provides. */
export function listMembers(replica: Replica): readonly Member[] {
  return replica.members().map((digest) => memberOf(digest, replica));
}

/** Like `listMembers`, with the additional fields of this node. */
export function reportMembers(replica: Replica, own: OwnReport): readonly Member[] {
  return listMembers(replica).map((member, index) => (index === 0 ? { ...member, ...own } : member));
}

/** Returns the members, and the reasons why this node cannot communicate with other nodes. */
export function reportMembership(replica: Replica, own: OwnReport, nowMs: number): MembersResponse {
  const { self, superseded } = replica.membership;
  return {
    self: self.name,
    members: [...reportMembers(replica, own)],
    ...(superseded === undefined ? {} : { superseded: supersededBy(superseded) }),
    incompatible: [...replica.incompatible(nowMs)],
    forgotten: replica.membership.forgotten().map((digest) => ({ name: digest.name, http: httpUrl(digest) })),
  };
}

/** Logs a membership change. The member is in the field `member`, because `name` is used by the logger itself. */
export function logNotice(notice: MembershipNotice, logger: Logger): void {
  switch (notice.kind) {
    case 'state': {
      const { name: member, state } = notice;
      logger[state === 'suspect' || state === 'dead' ? 'warn' : 'info']({ member, state }, 'a member changed');
      break;
    }
    case 'forgotten':
      logger.info({ member: notice.name }, 'an operator has told the cluster to forget a member');
      break;
    case 'outbid':
      logger.warn({ claim: notice.claim }, 'another origin has used the name of this node, with a later start');
      break;
    case 'superseded':
      logger.error(
        { by: notice.by },
        `superseded: this node no longer accepts writes, because ${supersededBy(notice.by)}`,
      );
      break;
    case 'name-conflict': {
      const { name: member, member: origin, rival } = notice;
      logger.error(
        { member, origin, rival },
        'two processes use the same name; the one that started later is the member',
      );
      break;
    }
    case 'incompatible': {
      const { origin, version } = notice;
      logger.error({ origin, version }, 'a node uses a protocol version that this node does not support');
      break;
    }
  }
}

function memberOf(digest: MemberDigest, replica: Replica): Member {
  const { name, origin, state, bootEpoch, incarnation, heartbeat, versions } = digest;
  const rival = replica.membership.rivalOf(name);
  return {
    name,
    origin,
    http: httpUrl(digest),
    udp: hostPort(digest.udp),
    state,
    bootEpoch,
    incarnation,
    heartbeat,
    versions,
    ...(rival === undefined ? {} : { rival }),
    messages: replica.messagesAt(origin),
    catchingUp: digest.catchingUp,
  };
}

/** Returns the base URL of a member's HTTP API. */
export function httpUrl({ http, tls }: MemberDigest): string {
  return `${tls ? 'https' : 'http'}://${hostPort(http)}`;
}

function hostPort({ host, port }: MemberDigest['udp']): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}
