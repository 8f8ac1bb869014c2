/** Everything outside a node. `machine-ports.ts` has the real parts, and the simulator has parts in memory. */
import type { RequestListener } from 'node:http';
import type { PeerFetch } from '@grapevine/shared/http-client/peer-fetch.ts';
import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Cpu } from '@grapevine/shared/ports/cpu.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { OnProgress } from '@grapevine/shared/progress/progress.ts';
import type { PeerRegistry } from '@grapevine/shared/registry/peer-registry.ts';
import type { Tracing } from '@grapevine/shared/telemetry/tracing/tracing.ts';
import type { Registry } from '@prometheus-io/client';
import type { Logger } from 'pino';
import type { Archive } from '../archive/archive.ts';
import type { EarlyVerifier } from '../network/crypto/ahead-verifier.ts';
import type { Transport } from '../network/transport/transport.ts';
import type { UdpCounts } from '../network/transport/udp-transport.ts';
import type { Opener, Sealer } from '../network/wire/seal.ts';
import type { NodeStore } from '../node/node-store.ts';
import type { DataDirectory } from '../store/data-directory/data-directory.ts';
import type { LogStore } from '../store/log-store.ts';
import type { StoreObserver } from '../store/store-observer.ts';

/** The node calls each function once, in this order, and closes what they return. */
export interface NodePorts {
  readonly clock: Clock;
  /** A clock whose monotonic time also counts while the machine is suspended. Ownership of groups depends on that. */
  readonly lastingClock: Clock;
  readonly random: Random;
  readonly cpu: Cpu;
  readonly verifier: EarlyVerifier;
  readonly directory: DataDirectory;
  readonly logger: Logger;
  readonly metrics: Registry;
  readonly tracing?: Tracing | undefined;
  /** Time between two removals of expired messages from the archive. Only simulations shorten it. */
  readonly archiveExpiryPauseMs?: number | undefined;
  /** Opens the database, for this process only. */
  openStore(observer: StoreObserver, onProgress: OnProgress): Promise<NodeStore>;
  /**
   * Finishes or cleans up interrupted work in the data directory: a rebuild, a compaction, or a commit that release
   * 0.2.0 left unsigned. The call is repeated after `DISK_FULL`.
   */
  finishLeftWork(log: LogStore): Promise<void>;
  /** Resolves with undefined if there is no archive. */
  openArchive(): Promise<Archive | undefined>;
  openNetwork(): Promise<Network>;
}

/** How a node reaches other processes, and how they reach it. */
export interface Network extends AsyncDisposable {
  /** The host under which other nodes reach this node. */
  readonly host: string;
  readonly registry: Pick<PeerRegistry, 'peers' | 'onChange'>;
  readonly datagrams: Transport & { readonly counts: UdpCounts };
  /** The largest datagram that passes the network without fragmentation. */
  readonly maxDatagramBytes: number;
  /** Returns what seals and opens this start's datagrams with the cluster's keys. */
  seal(origin: string, bootEpoch: number): Promise<{ readonly sealer: Sealer; readonly opener: Opener }>;
  readonly identityKeys: IdentityKeys;
  readonly fetch: PeerFetch;
  /**
   * Passes requests to `api` until the result is stopped. Stopping calls `endStreams`, and lets open requests finish.
   */
  serve(api: RequestListener, endStreams: () => void): Promise<{ readonly port: number; stop(): Promise<void> }>;
  /** Checks keys and certificates for changes immediately. */
  reload(): Promise<void>;
}
