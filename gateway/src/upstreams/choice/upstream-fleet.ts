import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import type { Logger } from 'pino';
import { RefCountedMap, type Reference } from '../../collections/ref-counted.ts';
import { IdleTimeouts } from '../engines/idle-timeouts.ts';
import { HealthCheck, type Probe } from '../health/health-check.ts';
import { type InstanceLoad, type InstanceOptions, UpstreamInstance } from '../health/upstream-instance.ts';
import { type GroupPorts, noRetries, type RetryCounts } from './upstream-group.ts';

export interface FleetOptions extends InstanceOptions {
  readonly probe: Probe | 'none';
  /** Whether the instance gets the certificates for upstreams. */
  readonly hasMutualTls: boolean;
  /** Undefined for services that are not BFFs. */
  readonly identity: GatewayIdentity | undefined;
}

/** The gateway's own identity for the BFFs of one cluster. */
export interface GatewayIdentity {
  /**
   * Differs between the files of keys, so that an instance is not checked with the keys of an earlier configuration.
   */
  readonly id: string;
  readonly sign: () => string;
}

export interface FleetPorts extends GroupPorts {
  readonly tls: MutualTls | undefined;
  readonly logger: Logger;
  /**
   * Returns the instances that get new requests. The instances of earlier configurations stay open for their streams.
   */
  readonly currentInstances: (upstream: string) => readonly UpstreamInstance[];
}

interface Member {
  readonly upstream: string;
  readonly instance: UpstreamInstance;
  readonly check: HealthCheck | undefined;
  readonly load: Disposable;
}

/**
 * All instances that can get requests. Configurations with the same settings for an instance share that instance, so
 * that its connections, breaker and health survive a reload. An instance's open requests stay counted even if its
 * settings change.
 */
export class UpstreamFleet {
  readonly #ports: FleetPorts;
  readonly #idleTimeouts = new IdleTimeouts();
  /** The checks of a retired instance continue, because the instance may hang with open calls. */
  readonly #members = new RefCountedMap<Member>(({ instance, check, load }) =>
    instance.retire(() => {
      check?.stop();
      load[Symbol.dispose]();
    }),
  );
  readonly #loads = new RefCountedMap<InstanceLoad>();
  readonly #retries = new Map<string, RetryCounts>();

  constructor(ports: FleetPorts) {
    this.#ports = ports;
  }

  /**
   * Returns a reference to the instance of `upstream` at `url`. After the last reference was released, the instance
   * gets no more requests, and closes when its open requests have finished.
   */
  acquire(upstream: string, url: string, options: FleetOptions): Reference<UpstreamInstance> {
    const reference = this.#members.acquire(JSON.stringify([upstream, url, options]), () =>
      this.#open(upstream, url, options),
    );
    return { value: reference.value.instance, [Symbol.dispose]: () => reference[Symbol.dispose]() };
  }

  /** Returns the counts of an upstream since the start. */
  retriesOf(upstream: string): RetryCounts {
    return this.#retries.getOrInsertComputed(upstream, noRetries);
  }

  /** Closes all connections, including connections in use. */
  close(): void {
    for (const { instance, check } of this.#members.values()) {
      check?.stop();
      instance.close();
    }
  }

  #open(upstream: string, url: string, options: FleetOptions): Member {
    const { clock, random } = this.#ports;
    const { probe, healthCheck, identity } = options;
    const tls = options.hasMutualTls ? this.#ports.tls : undefined;
    const hasOther = (quality: 'isInUse' | 'isReady'): boolean =>
      this.#ports.currentInstances(upstream).some((other) => other.url !== url && other.health[quality]);
    const ports = {
      clock,
      random,
      tls,
      logger: this.#ports.logger.child({ upstream }),
      hasSubstitute: () => hasOther('isInUse'),
      hasReadyPeer: () => hasOther('isReady'),
      connectivityOfPeers: () =>
        this.#ports
          .currentInstances(upstream)
          .flatMap(({ health, connectivity }) => (health.isReady ? (connectivity ?? []) : [])),
      idleTimeouts: this.#idleTimeouts,
      signIdentity: identity?.sign,
    };
    const load = this.#loads.acquire(JSON.stringify([upstream, url]), () => ({ open: 0, streams: 0 }));
    const instance = new UpstreamInstance(url, options, ports, load.value);
    const check = probe === 'none' ? undefined : new HealthCheck(instance, probe, healthCheck, ports);
    if (this.#joins(upstream, url)) instance.health.warmUp.begin();
    return { upstream, instance, check, load };
  }

  /**
   * Whether an instance joins an upstream that has already had requests. At the gateway's start, no instance is treated
   * as joining.
   */
  #joins(name: string, url: string): boolean {
    const known = [...this.#members.values()].flatMap(({ upstream, instance }) => (upstream === name ? instance : []));
    return known.some(({ hasHadRequests }) => hasHadRequests) && known.every((instance) => instance.url !== url);
  }
}
