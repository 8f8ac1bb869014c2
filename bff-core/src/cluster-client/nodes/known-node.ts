import type { Readable } from 'node:stream';
import { defaultLingerMs } from '@grapevine/shared/config/bff-schema.ts';
import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import type { ChannelRequest, ChannelResponse } from '@grapevine/shared/node-calls/json-call.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { LRUCache } from 'lru-cache';
import type { Call } from './call.ts';
import { HttpChannel } from './http-channel.ts';
import { HungNodeWatch } from './hung-node-watch.ts';
import type { NodeChannel } from './node-channel.ts';
import { NodeHealth } from './node-health.ts';
import { publishes, RequestCombiner, works } from './request-combiner.ts';

/**
 * The most queues for publishes, one for each `CallOptions.group`. It needs a limit because the group depends on values
 * that clients choose, such as their timeout. A queue that is dropped still sends what it has.
 */
const maxPublishGroups = 64;

export interface NodeOptions {
  readonly clock: Clock;
  /** Returns the channel to the node with this base URL. Default: an `HttpChannel`. */
  readonly connect?: (url: string) => NodeChannel;
  /** Certificates of this service; required for https URLs. */
  readonly tls?: MutualTls | undefined;
  /** Longest time for which a publish waits for others, in milliseconds. */
  readonly lingerMs?: number | undefined;
}

/** What this process has for the node at one base URL. */
export class KnownNode {
  readonly url: string;
  readonly channel: NodeChannel;
  readonly health: NodeHealth;
  readonly hangs: HungNodeWatch;
  /** The open streams that any other node could serve too. Their readers resume elsewhere if they are destroyed. */
  readonly movableStreams = new Set<Readable>();
  /** `undefined` for a seed until a membership contains it. */
  name: string | undefined;
  readonly #works: RequestCombiner;
  readonly #publishes: LRUCache<string, RequestCombiner>;

  constructor(url: string, { clock, connect, tls, lingerMs = defaultLingerMs }: NodeOptions) {
    this.url = url;
    this.channel = connect?.(url) ?? new HttpChannel(url, tls);
    this.health = new NodeHealth(clock, this.channel.host);
    this.hangs = new HungNodeWatch(this.channel, clock);
    const send = (request: ChannelRequest): Promise<ChannelResponse> => this.channel.request(request);
    this.#works = new RequestCombiner(send, clock, works);
    const memoMethod = (): RequestCombiner => new RequestCombiner(send, clock, publishes(lingerMs));
    this.#publishes = new LRUCache({ max: maxPublishGroups, memoMethod });
  }

  /** Returns what sends this call: the queue in which it can share a request, or else the channel itself. */
  senderOf({ group, workGroup }: Call): Pick<NodeChannel, 'request'> {
    if (group !== undefined) return this.#publishes.memo(group);
    return workGroup === undefined ? this.channel : this.#works;
  }
}
