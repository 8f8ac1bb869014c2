import type { Checkpoint, FullStatement } from '@grapevine/shared/contracts/cluster/audit.ts';
import type { MissingLog } from '@grapevine/shared/contracts/cluster/forget.ts';
import type { RepairReport, RepairRequest } from '@grapevine/shared/contracts/cluster/repair.ts';
import type {
  Fork,
  HeadsResponse,
  Member,
  MembersResponse,
  RootResponse,
} from '@grapevine/shared/contracts/node-api.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Head, SignedHead } from '@grapevine/shared/log/head.ts';
import type { MessageSchemas } from '../message-schemas/message-schemas.ts';
import type { Publication, PublishOutcome, WriteConcern } from '../publishing/publisher.ts';
import type { Revocations } from '../revocations/revocations.ts';
import type { Bodies } from '../storage/archive/bodies.ts';
import type { Comparison } from '../storage/lifecycle/comparison/comparison.ts';
import type { DataDamage } from '../storage/store/damage.ts';
import type { LogStore } from '../storage/store/log-store.ts';
import type { Versions } from '../storage/views/erasure/erased-versions.ts';
import type { Views } from '../storage/views/views.ts';

/** The interface of a running node for the HTTP layer. */
export interface NodeFacade {
  readonly name: string;
  readonly origin: string;
  readonly log: Pick<LogStore, 'segmentsFrom' | 'tree'>;
  readonly views: Views;
  /** The bodies of messages that the views return. */
  readonly bodies: Bodies;
  readonly schemas: MessageSchemas;
  readonly revocations: Revocations;
  readonly comparison: Pick<Comparison, 'state' | 'holdings'>;
  /**
   * Publishes the messages in order, all or none. Throws `OVERLOADED` if the queue is full, `PAYLOAD_TOO_LARGE` for a
   * body over the limit, `SCHEMA_MISMATCH`, and `UNAVAILABLE` if the node does not accept writes.
   */
  publish(author: string, request: Publication): Promise<PublishOutcome>;
  /**
   * Requests that all nodes erase the messages `ids` and their copies (`Views.copiesOf`), also nodes that receive them
   * later. Once this resolves, this node does not return them any more. Nodes that have or receive any of `versions`
   * erase them too. If all of `ids` are erased already, it only waits for the copies of that request. Throws like
   * `publish`.
   */
  erase(
    requester: string,
    ids: readonly string[],
    concern: WriteConcern,
    versions?: readonly Versions[],
  ): Promise<PublishOutcome>;
  /** Resolves to true once this node has everything that `required` covers, or to false after `timeoutMs`. */
  waitFor(required: Vector, timeoutMs: number): Promise<boolean>;
  /** Calls back after every commit until the returned function is called. */
  onCommit(listener: () => void): () => void;
  /** Returns all members, this node first. */
  members(): readonly Member[];
  /** Returns the members, and the reasons why this node cannot communicate with others. */
  membership(): MembersResponse;
  /** Returns the logs of which the member that writes to `origin` has reported more entries than this node has. */
  missingFrom(origin: string): readonly MissingLog[];
  /** Returns a member that gossip no longer lists, but that this node still waits for before it destroys anything. */
  unlistedMember(name: string): Pick<Member, 'name' | 'origin' | 'state'> | undefined;
  /** Removes a member that is dead or has left from the member lists of all nodes, and from this node's roster. */
  forget(name: string): Promise<void>;
  heads(): HeadsResponse;
  /** Returns the newest flushed head of an origin. Undefined if this node has no entries of it. */
  head(origin: string): SignedHead | undefined;
  /** Signs a flushed head of any log as a C2SP checkpoint, with this node's key. */
  checkpoint(head: Head): Checkpoint;
  /** Signs the members and the flushed heads together with an auditor's nonce. */
  statement(nonce: string): FullStatement;
  root(): RootResponse;
  /** Reports damaged data that a read found. The node examines it, takes it out of service and repairs it. */
  suspect(damage: DataDamage): void;
  /**
   * Checks the stored data immediately and repairs damage. Throws `REPAIR_UNDER_WAY` during another repair, or the
   * reason if the disk accepts no writes.
   */
  repair(request: RepairRequest): Promise<RepairReport>;
  /** Returns every fork that this node remembers, open ones first. */
  forks(): readonly Fork[];
  /** Returns why the node cannot serve reads and writes, or undefined if it can. */
  unready(): string | undefined;
}
