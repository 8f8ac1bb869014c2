import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';

/** Dependencies of long-running calls, such as streams and long polls. */
export interface StreamPorts {
  readonly cluster: ClusterClient;
  readonly clock: Clock;
  readonly random: Random;
  /** Aborted when the service stops. Streams then end, and clients continue at another instance. */
  readonly closing: AbortSignal;
  /** Longest time in milliseconds for which a message is sent again while no node accepts it. */
  readonly requestTimeoutMs: number;
  /** Milliseconds between two heartbeats of a subscription. */
  readonly heartbeatMs: number;
  /** Longest time in milliseconds that a subscriber may take to read one response. */
  readonly slowReaderMs: number;
}
