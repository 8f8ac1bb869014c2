import { type RelayEvent, type RelayUpdate, relayEventSchema, renewMs } from '../../contracts/cluster/relay.ts';
import { encodeRequest } from '../../contracts/encode-request.ts';
import { GrapevineError } from '../../errors/grapevine-error.ts';
import type { Identity } from '../../identity/identity.ts';
import type { Relays } from '../presence/relays.ts';
import type { ClusterCalls } from './nodes/cluster-calls.ts';
import { eventBatches } from './streams/event-stream.ts';

/**
 * Nodes that get each update. Two can fail at once without a member being lost, and the work does not grow with the
 * cluster.
 */
const relayCount = 3;
/**
 * Milliseconds for which a node is passed over after it did not know the operation `relay`. It is then tried again,
 * because it may have been upgraded.
 */
const passOverMs = 30_000;

/** Calls the nodes that relay signals and presence, in the name of this process. */
export class RelayCalls implements Relays {
  readonly #calls: ClusterCalls;
  readonly #identity: Identity;
  /** When each node of an earlier release was last called. */
  readonly #outdatedMs = new Map<string, number>();

  constructor(calls: ClusterCalls) {
    this.#calls = calls;
    this.#identity = { subject: calls.self.identity.subject, scopes: ['messages:read', 'messages:write'] };
  }

  async choose(): Promise<readonly string[]> {
    const nowMs = this.#calls.clock.monotonicMs();
    for (const [node, calledMs] of this.#outdatedMs) if (nowMs - calledMs > passOverMs) this.#outdatedMs.delete(node);
    const ranked = await this.#calls.ranked('relay', relayCount + this.#outdatedMs.size);
    const isOutdated = (node: string): number => Number(this.#outdatedMs.has(node));
    return ranked.toSorted((a, b) => isOutdated(a) - isOutdated(b)).slice(0, relayCount);
  }

  async send(node: string, update: RelayUpdate): Promise<boolean> {
    const { clock } = this.#calls;
    const caller = { identity: this.#identity, deadlineMs: clock.monotonicMs() + renewMs };
    const { body } = await this.#calls.call(caller, 'relay', update, { node });
    if (!(body instanceof GrapevineError)) {
      this.#outdatedMs.delete(node);
      return body.hasCopy;
    }
    this.#outdatedMs.set(node, clock.monotonicMs());
    throw new GrapevineError('UNAVAILABLE', `The node ${node} runs a release without signals and presence.`);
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
