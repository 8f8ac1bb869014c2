import { builtInBffs, type NamedUpstream } from '@grapevine/shared/config/gateway/all-upstreams.ts';
import { defaultSlowStartMs } from '@grapevine/shared/config/gateway/upstream-schema.ts';
import type { InstanceStatus, UpstreamInstance } from '../health/upstream-instance.ts';
import type { InstanceSource, OpenUpstream } from './discovery.ts';
import type { FleetOptions, GatewayIdentity, UpstreamFleet } from './upstream-fleet.ts';
import { type GroupOptions, type GroupPorts, type RetryCounts, UpstreamGroup } from './upstream-group.ts';

export interface PoolOptions extends Omit<FleetOptions, 'speaksHttp2' | 'probe' | 'hasMutualTls' | 'identity'> {
  readonly retry: GroupOptions['retry'];
  /** The upstreams that get requests by HTTP/2, and the upstreams that use mutual TLS, by their names in routes. */
  readonly http2Upstreams: readonly string[];
  readonly tlsUpstreams: readonly string[];
  /** The upstreams that are treated as BFFs only by default, and whose routes do not look like the routes of a BFF. */
  readonly assumedBffs: readonly string[];
}

export interface PoolPorts extends GroupPorts {
  readonly identityFor: (cell: string | undefined) => GatewayIdentity;
}

export interface UpstreamStatus {
  readonly name: string;
  readonly cell: string | undefined;
  readonly isBff: boolean;
  /** Present for one of `assumedBffs`. */
  readonly mayBeOwnService?: true;
  readonly attempts: Readonly<RetryCounts>;
  readonly instances: readonly InstanceStatus[];
}

/** The upstreams of one configuration, by name. Disposing it releases their instances. */
export class UpstreamPool implements Disposable {
  readonly #upstreams: readonly NamedUpstream[];
  readonly #assumedBffs: readonly string[];
  readonly #groups: ReadonlyMap<string, UpstreamGroup>;
  readonly #resources = new DisposableStack();

  constructor(
    upstreams: readonly OpenUpstream[],
    { retry, http2Upstreams, tlsUpstreams, assumedBffs, ...common }: PoolOptions,
    fleet: UpstreamFleet,
    ports: PoolPorts,
  ) {
    this.#upstreams = upstreams;
    this.#assumedBffs = assumedBffs;
    this.#groups = new Map(
      upstreams.map(({ name, nameInRoutes, cell, isBff, instances, sticky, ...own }) => {
        const { grpc, ...checks } = { grpc: undefined, ...(own.healthCheck === 'none' ? {} : own.healthCheck) };
        const healthCheck = Object.assign({ ...common.healthCheck }, checks);
        const ejection = Object.assign({ ...common.ejection }, own.ejection);
        const target = grpc === undefined ? { path: healthCheck.path } : { grpc };
        const probe = own.healthCheck === 'none' ? 'none' : target;
        const slowStartMs = own.slowStartMs ?? (isBff && builtInBffs.includes(nameInRoutes) ? 0 : defaultSlowStartMs);
        const options = { retry, breaker: common.breaker, slowStartMs, refresh: () => instances.refresh?.() };
        const group = new UpstreamGroup(name, options, ports, sticky, fleet.retriesOf(name));
        const speaksHttp2 = http2Upstreams.includes(nameInRoutes) || (probe !== 'none' && 'grpc' in probe);
        const hasMutualTls = tlsUpstreams.includes(nameInRoutes);
        const identity = isBff ? ports.identityFor(cell) : undefined;
        const ofInstances = { ...common, healthCheck, ejection, probe, speaksHttp2, hasMutualTls, identity } as const;
        this.#trackSource(instances, group, ofInstances, fleet);
        return [name, group];
      }),
    );
  }

  /** Follows the source. Removed instances get no new requests, and finish their open requests. */
  #trackSource(source: InstanceSource, group: UpstreamGroup, options: FleetOptions, fleet: UpstreamFleet): void {
    let acquired = new DisposableStack();
    const update = (): void => {
      const previous = acquired;
      acquired = new DisposableStack();
      const listed = source.list();
      const instances = listed.map(({ url }) => acquired.use(fleet.acquire(group.name, url, options)).value);
      group.setInstances(instances, listed);
      // Released after the new references were acquired, so that instances in both lists stay open.
      previous.dispose();
    };
    update();
    this.#resources.defer(() => acquired.dispose());
    this.#resources.defer(source.onChange(update));
  }

  /** Returns the upstream with this name. The configuration was already checked to have this upstream. */
  group(name: string): UpstreamGroup {
    const group = this.#groups.get(name);
    if (group === undefined) throw new Error(`there is no upstream ${name}`);
    return group;
  }

  /** Returns an empty list for an upstream that this configuration does not have. */
  instancesOf(name: string): readonly UpstreamInstance[] {
    return this.#groups.get(name)?.instances ?? [];
  }

  status(): readonly UpstreamStatus[] {
    return this.#upstreams.map(({ name, nameInRoutes, cell, isBff }) => {
      const { counts, instances } = this.group(name);
      const assumption = this.#assumedBffs.includes(nameInRoutes) ? { mayBeOwnService: true as const } : {};
      return {
        name,
        cell,
        isBff,
        ...assumption,
        attempts: counts,
        instances: instances.map((instance) => instance.status()),
      };
    });
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }
}
