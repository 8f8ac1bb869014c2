import type { Stoppable } from '../process/lifecycle.ts';
import type { PeerAddress } from './peer-address.ts';

export type PeersListener = (peers: readonly PeerAddress[]) => void;

/**
 * The source from which a process learns its peers: other nodes for a node, instances of an upstream for the gateway.
 * All addresses are checked and unique, and there are at most `maxPeers`. After an error or an invalid list, the last
 * valid list stays in use and the reason is logged.
 */
export interface PeerRegistry extends Stoppable {
  /** The current peers, in a stable order. */
  peers(): readonly PeerAddress[];
  /** Calls `listener` with the new list after every change. Returns a function that removes the listener. */
  onChange(listener: PeersListener): () => void;
  /**
   * Queries the source again, if it is a source that does not report its changes. Returns the query in progress, if
   * any; that promise never rejects.
   */
  refresh?(): Promise<void> | undefined;
}
