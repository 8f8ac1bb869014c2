import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { maxPayload, originSizeBytes, pullRequestBytes } from '../../../network/wire/limits.ts';
import type { Address, MemberDigest, NodeMessage, PullRequest } from '../../../network/wire/messages.ts';
import { type VersionRange, versionFor } from '../../../network/wire/version.ts';
import type { LogTips } from '../commits/log-tips.ts';
import type { FlushedLog } from '../flushed-log.ts';
import type { Membership } from '../members/membership.ts';
import type { LogReader } from '../ports.ts';
import { respondToPull } from './pull-response.ts';
import { fitRequest, sliceVector } from './request.ts';

/**
 * Maximum number of member records in one datagram. News then spreads in a few rounds, and most of the datagram remains
 * free for the vector.
 */
const membersPerDatagram = 6;
/** The share of a datagram that member records may use. The rest is for its main content. */
const memberShare = 0.4;

export interface MessageSenderOptions {
  /** Gossip sockets that this node contacts first. */
  readonly seeds: readonly Address[];
  readonly maxDatagramBytes: number;
  /** Whether to send only to seeds. Without encryption, anyone can claim to be a member at any address. */
  readonly seedsOnly: boolean;
}

export interface MessageSenderPorts {
  readonly flushed: FlushedLog;
  readonly tips: LogTips;
  readonly log: LogReader;
  readonly send: (to: Address, message: NodeMessage, version: number) => void;
}

/** The recipient of a message. Without `versions`, it is unknown which node is at the address. */
export interface Recipient {
  readonly udp: Address;
  readonly versions?: VersionRange;
}

/** The parts of a pull request that its caller chooses. The rest describes what this node has. */
export type PullParameters = Pick<PullRequest, 'requestId' | 'budget' | 'partials' | 'members'>;

/**
 * Creates requests and responses in a protocol version that the recipient supports. Sends them only to permitted
 * addresses.
 */
export class MessageSender {
  /** The current seeds of the registry. */
  seeds: readonly Address[];
  /** Number of rounds so far. Content that does not fit into one message is spread over several rounds. */
  round = 0;
  readonly #options: MessageSenderOptions;
  readonly #ports: MessageSenderPorts;
  readonly #membership: Membership;

  constructor(options: MessageSenderOptions, ports: MessageSenderPorts, membership: Membership) {
    this.seeds = options.seeds;
    this.#options = options;
    this.#ports = ports;
    this.#membership = membership;
  }

  maySendTo({ host, port }: Address): boolean {
    return !this.#options.seedsOnly || this.seeds.some((seed) => seed.host === host && seed.port === port);
  }

  /** Sends a message if there is one, the address is permitted and the recipient supports a common version. */
  send({ udp, versions }: Recipient, message: NodeMessage | undefined): void {
    const version = versionFor(this.#membership.self.versions, versions, this.round);
    if (message === undefined || version === undefined || !this.maySendTo(udp)) return;
    this.#ports.send(udp, message, version);
  }

  /**
   * Sends a pull request with as much of the vector as fits. If not all fits, the part with the log of `wanted` is
   * chosen. The shorter form, with one entry for all closed logs, is used if it fits and lists `wanted` separately.
   */
  request(to: Recipient, parameters: PullParameters, wanted: string | undefined): void {
    const summary = this.#ports.flushed.summary();
    this.#request(to, parameters, wanted, wanted === undefined || summary.has(wanted) ? summary : undefined);
  }

  /** Asks for news with a vector that names each log, so that the peer needs to know no closing. */
  requestInFull(to: Recipient, requestId: number): void {
    this.#request(to, { requestId, budget: 0, partials: [], members: [] }, undefined, undefined);
  }

  #request(to: Recipient, parameters: PullParameters, wanted: string | undefined, summary: Vector | undefined): void {
    const { flushed } = this.#ports;
    const { partials, room } = fitRequest(this.#options.maxDatagramBytes, parameters.members, parameters.partials);
    const described = summary !== undefined && summary.size <= room ? summary : flushed.vector;
    const { range, vector } = sliceVector(described, room, this.round, wanted);
    this.send(to, { type: 'pull-request', ...parameters, partials, range, vector, root: flushed.root() });
  }

  /**
   * Pulls one log, or asks for news of that log. The request covers no other log, so the response always says whether
   * the peer has more.
   */
  requestLog(to: Recipient, parameters: PullParameters, origin: string): void {
    const { flushed } = this.#ports;
    const { partials } = fitRequest(this.#options.maxDatagramBytes, parameters.members, parameters.partials);
    this.send(to, {
      type: 'pull-request',
      ...parameters,
      partials,
      range: { from: origin, to: origin },
      vector: [{ origin, size: flushed.size(origin) }],
      root: flushed.root(),
    });
  }

  /**
   * Sends the segments that `peer` is missing, up to the budget of its request. `ours`: the logs to compare with the
   * logs in the request.
   */
  respond(peer: MemberDigest, request: PullRequest, ours: ReadonlyMap<string, number>): void {
    const { flushed, log, tips } = this.#ports;
    const { from, to } = request.range;
    // A node that requests only its own log starts writing after the response. So the response must include entries
    // that are still on their way to this disk. Until they are flushed, there is no response, and the node retries.
    if (from === peer.origin && to === peer.origin && tips.size(from) > flushed.size(from)) return;
    const isEqual = equalBytes(request.root, flushed.root());
    const holdings = {
      flushed: isEqual ? noEntries : ours,
      log,
      members: request.members.length === 0 ? [] : this.members(),
    };
    // Responses go to the address inside the sealed message, never to the packet's source address.
    for (const response of respondToPull(request, holdings, this.#options.maxDatagramBytes)) {
      this.send(peer, response);
    }
  }

  /**
   * Responds to a request that names closed logs by a closing that this node cannot use yet. Logs that the request does
   * not name are assumed to be known to the requester. If the requester is missing such a log, it learns that from this
   * node's requests and nudges, and then asks for that log.
   */
  respondToNamed(peer: MemberDigest, request: PullRequest): void {
    const { vector: ours } = this.#ports.flushed;
    const sizes = new Map([...ours, ...request.vector.map(({ origin, size }) => [origin, size] as const)]);
    this.respond(peer, { ...request, vector: Array.from(sizes, ([origin, size]) => ({ origin, size })) }, ours);
  }

  /** Returns member records for one datagram. Two long records may exceed their share, or they would never spread. */
  members(): MemberDigest[] {
    const payload = maxPayload(this.#options.maxDatagramBytes);
    const pairBytes = payload - pullRequestBytes - originSizeBytes;
    return this.#membership.digest(membersPerDatagram, payload * memberShare, pairBytes);
  }
}

const noEntries: ReadonlyMap<string, number> = new Map();
