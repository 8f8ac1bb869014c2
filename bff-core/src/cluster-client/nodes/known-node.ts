import type { Readable } from 'node:stream';
import { defaultLingerMs } from '@grapevine/shared/config/bff-schema.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { bottleneckOf, type OperationName } from '@grapevine/shared/contracts/operations.ts';
import { Quota } from '@grapevine/shared/end-users/quota.ts';
import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import type { ChannelRequest, ChannelResponse } from '@grapevine/shared/node-calls/json-call.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Cpu } from '@grapevine/shared/ports/cpu.ts';
import { LRUCache } from 'lru-cache';
import type { Call } from './call.ts';
import { CallWindow } from './call-window.ts';
import { HttpChannel } from './http-channel.ts';
import { HungNodeWatch } from './hung-node-watch.ts';
import type { NodeChannel } from './node-channel.ts';
import { NodeHealth } from './node-health.ts';
import { type BatchTarget, publishes, RequestCombiner, works } from './request-combiner.ts';

/**
 * The most queues for publishes, one per `CallOptions.group`. The number needs a limit because the group depends on
 * values that clients choose, such as their timeout. A queue that is dropped still sends its waiting publishes.
 */
const maxPublishGroups = 64;
/** Long polls at one node, such as workers that wait for jobs: as many as a gateway admits. Each has a connection. */
const maxLongPolls = 16_384;

export interface NodeOptions {
  readonly clock: Clock;
  /** Whether this process has no spare CPU time. Default: it never does. */
  readonly cpu?: Cpu | undefined;
  /** Returns the channel to the node with this base URL. Default: an `HttpChannel`. */
  readonly connect?: (url: string) => NodeChannel;
  /** Certificates of this service; required for https URLs. */
  readonly tls?: MutualTls | undefined;
  /** Returns the identity header for a batch of several principals. Default: the header of its first request. */
  readonly signBatch?: (() => string) | undefined;
  /** Longest time for which a publish waits for other publishes to share its batch, in milliseconds. */
  readonly lingerMs?: number | undefined;
}

/**
 * The state that this process keeps for the node at one base URL: its connections, its health and the waiting requests.
 */
export class KnownNode {
  readonly url: string;
  readonly channel: NodeChannel;
  readonly health: NodeHealth;
  readonly hangs: HungNodeWatch;
  /**
   * The open streams that any other node could serve too. Their readers resume elsewhere if the streams are destroyed.
   */
  readonly movableStreams = new Set<Readable>();
  /** The node's name. It is `undefined` for a seed until a membership lists the seed's URL. */
  name: string | undefined;
  readonly #windows: Readonly<Record<ReturnType<typeof bottleneckOf>, CallWindow>>;
  readonly longPolls = new Quota('long polls at one node', Number.POSITIVE_INFINITY, maxLongPolls);
  readonly #signBatch: NodeOptions['signBatch'];
  readonly #works: RequestCombiner;
  readonly #publishes: LRUCache<string, RequestCombiner>;

  constructor(url: string, { clock, cpu, connect, tls, signBatch, lingerMs = defaultLingerMs }: NodeOptions) {
    this.url = url;
    this.channel = connect?.(url) ?? new HttpChannel(url, tls);
    this.health = new NodeHealth(clock, this.channel.host, cpu);
    this.hangs = new HungNodeWatch(this.channel, clock);
    const window = (): CallWindow => new CallWindow(this.channel, this.health, clock);
    this.#windows = { cpu: window(), disk: window(), majority: window() };
    this.#signBatch = signBatch;
    this.#works = new RequestCombiner(this.#targetOf('workBatch'), clock, works);
    const memoMethod = (): RequestCombiner =>
      new RequestCombiner(this.#targetOf('publishBatch'), clock, publishes(lingerMs));
    this.#publishes = new LRUCache({ max: maxPublishGroups, memoMethod });
  }

  /**
   * Sends the request of a call, in a batch with other requests if the call allows that. Throws like
   * `CallWindow.request`.
   */
  request({ operation, group, workGroup }: Call, request: ChannelRequest): Promise<ChannelResponse> {
    if (group !== undefined) return this.#publishes.memo(group).request(request);
    return workGroup === undefined ? this.#send(request, operation) : this.#works.request(request);
  }

  #targetOf(operation: OperationName): BatchTarget {
    const window = this.#windows[bottleneckOf(operation)];
    return { send: (batch) => this.#sendBatch(batch, operation), isFull: () => window.isFull };
  }

  /**
   * A node charges a request to the principal in its identity header, and refuses it if that principal has sent too
   * much. So a batch of several principals is sent in the name of this process.
   */
  #sendBatch(batch: ChannelRequest, operation: OperationName): Promise<ChannelResponse> {
    if (batch.isMixed !== true || this.#signBatch === undefined) return this.#send(batch, operation);
    return this.#send({ ...batch, headers: { ...batch.headers, [identityHeader]: this.#signBatch() } }, operation);
  }

  #send(request: ChannelRequest, operation: OperationName): Promise<ChannelResponse> {
    const { kind, principal = '' } = request;
    if (kind !== undefined) return this.#sendWithoutSlot(request);
    return this.#windows[bottleneckOf(operation)].request(request, { principal, operation });
  }

  async #sendWithoutSlot(request: ChannelRequest): Promise<ChannelResponse> {
    const response = await this.channel.request(request);
    this.health.recordLoad(response);
    return response;
  }
}
