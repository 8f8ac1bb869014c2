import {
  type RelayEvent,
  type RelayUpdate,
  relayEventSchema,
  renewMs,
} from '@grapevine/shared/contracts/cluster/relay.ts';
import { encodeRequest } from '@grapevine/shared/contracts/encode-request.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import type { Relays } from '../presence/relays.ts';
import type { ClusterCalls } from './nodes/cluster-calls.ts';
import { foundIn } from './nodes/responses.ts';
import { eventBatches } from './streams/event-stream.ts';

/**
 * Nodes that get each update. Two of these nodes can fail at once without a member being lost, and the work does not
 * grow with the cluster.
 */
const relayCount = 3;

/** Calls the nodes that relay signals and presence, in the name of this process. */
export class RelayCalls implements Relays {
  readonly #calls: ClusterCalls;
  readonly #identity: Identity;

  constructor(calls: ClusterCalls) {
    this.#calls = calls;
    this.#identity = { subject: calls.self.identity.subject, scopes: ['messages:read', 'messages:write'] };
  }

  async choose(): Promise<readonly string[]> {
    await this.#calls.nodes.ready();
    return this.#calls.nodes.bestFor('relay', relayCount);
  }

  async send(node: string, update: RelayUpdate): Promise<boolean> {
    const { clock } = this.#calls;
    const caller = { identity: this.#identity, deadlineMs: clock.monotonicMs() + renewMs };
    const { body } = await this.#calls.call(caller, 'relay', update, { node });
    return foundIn(body).hasCopy;
  }

  async follow(node: string, source: string, take: (event: RelayEvent) => void, signal: AbortSignal): Promise<void> {
    const { path } = encodeRequest('followRelay', { source });
    try {
      const body = await this.#calls.openAt({ identity: this.#identity }, node, path, signal);
      for await (const events of eventBatches(body)) {
        for (const { data } of events) take(relayEventSchema.parse(JSON.parse(data)));
      }
    } catch {
      // After a broken connection or an invalid event, the caller follows another node.
    }
  }
}
