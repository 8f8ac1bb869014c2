import type { RelayEvent, RelayUpdate } from '@grapevine/shared/contracts/cluster/relay.ts';

/** The nodes in their role as relays of signals and presence. */
export interface Relays {
  /** Returns the names of the few nodes that relay. BFFs that reach the same nodes get the same names. Never throws. */
  choose(): Promise<readonly string[]>;
  /** Returns whether the node has the copy that the update belongs to. Throws `GrapevineError` within a few seconds. */
  send(node: string, update: RelayUpdate): Promise<boolean>;
  /** Passes a node's events for `source` to `take`. Resolves when the stream has failed, ended or been aborted. */
  follow(node: string, source: string, take: (event: RelayEvent) => void, signal: AbortSignal): Promise<void>;
}
