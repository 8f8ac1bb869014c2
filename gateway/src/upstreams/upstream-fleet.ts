import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { RefCountedMap, type Reference } from '../reload/ref-counted.ts';
import { HealthCheck, type HealthCheckOptions, type HealthCheckPorts, type Probe } from './health-check.ts';
import { IdleTimeouts } from './idle-timeouts.ts';
import { type InstanceOptions, UpstreamInstance } from './upstream-instance.ts';

export interface FleetOptions extends InstanceOptions {
  readonly healthCheck: HealthCheckOptions;
  readonly probe: Probe | 'none';
  readonly isBff: boolean;
}

/** Certificates for connections to some upstreams, by their names. */
export interface UpstreamCertificates {
  readonly certificates: MutualTls;
  readonly upstreams: readonly string[];
}

export interface FleetPorts extends HealthCheckPorts {
  readonly clock: Clock;
  readonly tls: UpstreamCertificates | undefined;
}

interface Member {
  readonly instance: UpstreamInstance;
  readonly check: HealthCheck | undefined;
}

/**
 * All instances that can get requests. Configurations with the same settings for an instance share it, so that its
 * connections, breaker and health survive a reload.
 */
export class UpstreamFleet {
  readonly #clock: Clock;
  readonly #tls: UpstreamCertificates | undefined;
  readonly #checkPorts: HealthCheckPorts;
  readonly #idleTimeouts = new IdleTimeouts();
  /** The checks of a retired instance continue, because it may hang with open calls. */
  readonly #members = new RefCountedMap<Member>(({ instance, check }) => instance.retire(() => check?.stop()));

  constructor({ clock, tls, ...checkPorts }: FleetPorts) {
    this.#clock = clock;
    this.#tls = tls;
    this.#checkPorts = checkPorts;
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
    const tls = this.#tls?.upstreams.includes(upstream) === true ? this.#tls.certificates : undefined;
    const instance = new UpstreamInstance(url, options, { clock: this.#clock, idleTimeouts: this.#idleTimeouts, tls });
    const { probe, healthCheck, isBff } = options;
    const ports = isBff ? this.#checkPorts : { random: this.#checkPorts.random };
    const check = probe === 'none' ? undefined : new HealthCheck(instance, probe, healthCheck, ports);
    return { instance, check };
  }
}
