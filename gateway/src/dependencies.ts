import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Environment } from '@grapevine/shared/registry/resolver-rules.ts';
import type { Tracing } from '@grapevine/shared/telemetry/tracing/tracing.ts';
import type { Registry } from '@prometheus-io/client';
import type { Logger } from 'pino';
import type { NotifyWorkers } from './cache/invalidations.ts';
import type { RefCountedMap } from './collections/ref-counted.ts';
import type { OwnEdgeKeys } from './identify/cell-keys.ts';
import type { OpenCredentials } from './identify/open-credentials.ts';
import type { FetchedKeys } from './identify/tokens/jwks-url.ts';
import type { OpenPointStore } from './limit/point-store.ts';

export interface GatewayDependencies extends OwnEdgeKeys {
  readonly config: GatewayConfig;
  /** Opens the credentials that callers are checked against. */
  openCredentials(auth: GatewayConfig['auth'], fetchedKeys: RefCountedMap<FetchedKeys>): Promise<OpenCredentials>;
  /** `secrets.rotateAfterMs`, for the edge keys of cells. */
  readonly rotateAfterMs: number;
  /** Whether routes marked `developmentOnly` are served. */
  readonly development: boolean;
  /** The variables of the process, for the rules of the system's resolver. */
  readonly environment?: Environment;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Registry;
  /** Undefined when tracing is off. */
  readonly tracing: Tracing | undefined;
  /** Sends invalidations to the other workers that listen on the same port; undefined if there are no other workers. */
  readonly notifyWorkers?: NotifyWorkers;
  /** Opens the stores that count rates. */
  readonly openPoints: OpenPointStore;
}
