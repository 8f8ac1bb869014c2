import type { ClusterTokens } from '../../files/cluster-file.ts';
import type { FaultyCluster } from './faults.ts';
import type { ProxyNetwork } from './proxy-network.ts';

/** The cluster under load. */
export interface Target {
  /** The gateway, without a slash at the end. */
  readonly url: string;
  /** Without users, the load is sent with `web` and `mobile`. `operator` is for the checks and for workers. */
  readonly tokens: ClusterTokens;
  /** Tokens of end users, who send the load instead. */
  readonly userTokens?: readonly string[];
  /** The directory with its keys, if it runs on this machine. */
  readonly dataDir?: string;
  /** Shown in the report. */
  readonly description: string;
}

/** A temporary cluster, in which the run may cause faults. */
export interface OwnTarget extends Target, AsyncDisposable {
  readonly cluster: FaultyCluster;
  readonly network: ProxyNetwork | undefined;
}
