import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { RefCountedMap, type Reference } from '../../collections/ref-counted.ts';
import { IdleTimeouts } from '../engines/idle-timeouts.ts';
import { HealthCheck, type HealthCheckOptions, type Probe } from '../health/health-check.ts';
import { type InstanceOptions, UpstreamInstance } from '../health/upstream-instance.ts';

export interface FleetOptions extends InstanceOptions {
  readonly healthCheck: HealthCheckOptions & InstanceOptions['healthCheck'];
  readonly probe: Probe | 'none';
  /** Whether it gets the certificates for upstreams. */
  readonly hasMutualTls: boolean;
  /** Undefined for services that are not BFFs. */
  readonly identity: GatewayIdentity | undefined;
}

/** The gateway's own identity for the BFFs of one cluster. */
export interface GatewayIdentity {
  /** Differs between the files of keys, so that an instance is not checked with those of an earlier configuration. */
  readonly id: string;
  readonly sign: () => string;
}

export interface FleetPorts {
  readonly random: Random;
  readonly clock: Clock;
  readonly tls: MutualTls | undefined;
}

interface Member {
  readonly upstream: string;
  readonly instance: UpstreamInstance;
  readonly check: HealthCheck | undefined;
}

/**
 * All instances that can get requests. Configurations with the same settings for an instance share it, so that its
 * connections, breaker and health survive a reload.
 */
export class UpstreamFleet {
  readonly #clock: Clock;
  readonly #tls: MutualTls | undefined;
  readonly #random: Random;
  readonly #idleTimeouts = new IdleTimeouts();
  /** The checks of a retired instance continue, because it may hang with open calls. */
  readonly #members = new RefCountedMap<Member>(({ instance, check }) => instance.retire(() => check?.stop()));

  constructor({ clock, tls, random }: FleetPorts) {
    this.#clock = clock;
    this.#tls = tls;
    this.#random = random;
  }

  /**
   * Returns a reference to the instance of `upstream` at `url`. After the last reference was released, it gets no more
   * requests and closes when the open ones have finished.
   */
  acquire(upstream: string, url: string, options: FleetOptions): Reference<UpstreamInstance> {
    const reference = this.#members.acquire(JSON.stringify([upstream, url, options]), () =>
      this.#open(upstream, url, options),
    );
    return { value: reference.value.instance, [Symbol.dispose]: () => reference[Symbol.dispose]() };
  }

  /** Closes all connections, including those in use. */
  close(): void {
    for (const { instance, check } of this.#members.values()) {
      check?.stop();
      instance.close();
    }
  }

  #open(upstream: string, url: string, options: FleetOptions): Member {
    const tls = options.hasMutualTls ? this.#tls : undefined;
    const { probe, healthCheck, identity } = options;
    const shared = { clock: this.#clock, idleTimeouts: this.#idleTimeouts };
    const instance = new UpstreamInstance(url, options, { ...shared, tls, signIdentity: identity?.sign });
    const hasSubstitute = (): boolean => this.#hasSubstitute(upstream, url);
    const ports = { random: this.#random, hasSubstitute, ...(identity && { signIdentity: identity.sign }) };
    const check = probe === 'none' ? undefined : new HealthCheck(instance, probe, healthCheck, ports);
    return { upstream, instance, check };
  }

  #hasSubstitute(name: string, url: string): boolean {
    return [...this.#members.values()].some(
      ({ upstream, instance }) => upstream === name && instance.url !== url && instance.health.isInUse,
    );
  }
}
