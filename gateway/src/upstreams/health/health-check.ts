import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { type Connectivity, connectivitySchema } from '@grapevine/shared/contracts/edge/connectivity.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { safeParse } from '@grapevine/shared/contracts/input/safe-parse.ts';
import { errorFromProblem } from '@grapevine/shared/contracts/problem.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Release } from '@grapevine/shared/process/release.ts';
import { z } from 'zod';
import { Attempt, type AttemptedRequest, type AttemptOwner } from '../engines/attempt.ts';
import { RequestNotSent } from '../engines/failures.ts';
import { IdleTimeouts } from '../engines/idle-timeouts.ts';
import type { UpstreamResponse } from '../engines/upstream-response.ts';
import { grpcHealthRequest, isServing } from './grpc-health.ts';
import { isIsolated, lacksMajority } from './isolation.ts';
import type { UpstreamInstance } from './upstream-instance.ts';

const probeRequest: AttemptedRequest = {
  body: undefined,
  isCall: false,
  isLongPoll: false,
  deadlineMs: Number.POSITIVE_INFINITY,
  hasClientDeadline: false,
  onInterim: () => {},
};

/** What a check asks for: a path, or the status of a service by gRPC. */
export type Probe = { readonly path: string } | { readonly grpc: string };

const unknownRelease: Release = { version: 'unknown', commit: 'unknown' };
const releaseSchema = z.object({ version: z.string().max(64), commit: z.string().max(64) });
const readinessSchema = z.object({ nodes: connectivitySchema });

/** Random spread of the checks, so that several gateways do not send them at the same moment. */
const jitter = 0.2;

/** Dependencies that all health checks share. */
export interface HealthCheckPorts {
  readonly random: Random;
  /** Whether another instance of the same upstream is in use. */
  readonly hasSubstitute: () => boolean;
  /** Returns what the ready instances of the same upstream have reported. */
  readonly connectivityOfPeers: () => readonly Connectivity[];
  /**
   * Returns a signed identity of the gateway itself. A BFF that rejects this identity would reject every caller. Other
   * services get no identity.
   */
  readonly signIdentity: (() => string) | undefined;
}

/**
 * An instance that is starting is checked several times in an interval, so that it is used soon after it is ready. With
 * the default interval, that lasts for two minutes at most.
 */
const quickChecks = { perInterval: 10, most: 240 };
/**
 * A BFF that reaches no majority of the nodes is checked `perInterval` times per interval, because its node may only be
 * starting. An isolated BFF keeps its streams for `untilStreamsLeave` checks, which is two intervals. By then the other
 * BFFs have been checked again, which shows whether they have lost the same nodes.
 */
const minorityChecks = { perInterval: 5, untilStreamsLeave: 10 };
/** With an interval this long, checks are as good as off, and no instance has to pass a check before it is used. */
const rareChecksMs = 600_000;

/**
 * Consecutive checks without a single byte from an instance after which it is treated as hung. With the default times,
 * that takes less than a job's lease.
 */
const hungAfter = 3;

/** Shortest time between two checks that stalled requests cause. */
const earlyCheckTicks = IdleTimeouts.timeoutTicks(1_000);

/** `rejected`: a status of 4xx, as from a service that does not have the path. */
type ProbeResult = 'passed' | 'rejected' | 'failed' | 'timeout';
const showsBroken = (result: ProbeResult): boolean => result === 'failed' || result === 'timeout';

/** Regularly checks the health of an instance, whether or not it gets requests. */
export class HealthCheck {
  readonly #instance: UpstreamInstance;
  readonly #target: Probe;
  readonly #options: GatewayConfig['healthCheck'];
  readonly #ports: HealthCheckPorts;
  readonly #owner: AttemptOwner;
  readonly #areRare: boolean;
  #timer: NodeJS.Timeout | undefined;
  #attempt: Attempt | undefined;
  #probing: Promise<ProbeResult> | undefined;
  #isChecking = false;
  #nextEarlyTick = 0;
  /** Consecutive checks that timed out, while the instance sent nothing else either. */
  #silentChecks = 0;
  #http2Bytes = 0;
  #quickChecks = 0;
  /** Consecutive passed checks that found the instance isolated. */
  #isolatedChecks = 0;

  constructor(
    instance: UpstreamInstance,
    target: Probe,
    options: GatewayConfig['healthCheck'],
    ports: HealthCheckPorts,
  ) {
    this.#instance = instance;
    this.#target = target;
    this.#options = options;
    this.#ports = ports;
    // Unlike a request, a check gets its full time at a frozen instance: nothing else can show that the instance has
    // recovered.
    const life = { isFrozen: false, heard: () => instance.life.heard(), watchStream: () => () => {} };
    this.#owner = { idleTimeouts: new IdleTimeouts(), host: instance.host, life };
    instance.isBroken = () => this.#isBroken();
    instance.onStalled = () => this.#onStalled();
    instance.onBack = () => this.#awaitReadiness('unready');
    this.#areRare = options.intervalMs >= rareChecksMs;
    this.#schedule(1 / quickChecks.perInterval);
    this.#awaitReadiness('unknown');
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#attempt?.cancel();
  }

  #awaitReadiness(readiness: 'unknown' | 'unready'): void {
    if (this.#areRare) return;
    this.#instance.health.checks.readiness = readiness;
    this.#quickChecks = 0;
    if (!this.#isChecking) this.#schedule(0);
  }

  #schedule(share = 1): void {
    const spread = 1 + jitter * (2 * this.#ports.random.float() - 1);
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#check(), this.#options.intervalMs * share * spread).unref();
  }

  async #check(): Promise<void> {
    this.#isChecking = true;
    if (this.#hasNews()) this.#silentChecks = 0;
    const result = await this.#sharedProbe();
    this.#isChecking = false;
    // The checks were stopped during this check.
    if (this.#timer === undefined) return;
    const { health } = this.#instance;
    // A failed check takes the instance out of use only if another instance can replace it. The last instance keeps
    // getting requests while they succeed.
    const shouldLeave = showsBroken(result) && this.#ports.hasSubstitute();
    // A timeout does not make the instance `unready`: the instance may only be busy, and may keep the clients that it
    // had before this process began to check it.
    if (health.checks.readiness === 'unknown' && result !== 'passed' && result !== 'timeout')
      health.checks.readiness = 'unready';
    const isQuick = health.checks.readiness !== 'ready' && result === 'failed' && this.#quickChecks < quickChecks.most;
    // Of the quick checks of a starting instance, only one per interval is recorded. Otherwise the instance would reach
    // `unhealthyAfter` failures sooner than with regular checks.
    if (!isQuick || this.#quickChecks++ % quickChecks.perInterval === 0)
      health.checked(result === 'passed', shouldLeave);
    if (health.checks.readiness === 'ready') this.#quickChecks = 0;
    const isInMinority = result === 'passed' && this.#judgeReach();
    this.#instance.logState();
    // An instance that is only busy misses checks too, and its clients would make the other instances just as busy.
    if (result === 'failed' && !health.checks.arePassing && shouldLeave) this.#instance.streams.dismiss();
    this.#silentChecks = this.#hasNews() || result !== 'timeout' ? 0 : this.#silentChecks + 1;
    if (result === 'timeout') this.#leaveIfFrozen();
    // Ending the last call of a removed instance stops its checks.
    if (this.#timer === undefined) return;
    const isUndecided = this.#silentChecks > 0 && this.#silentChecks < hungAfter;
    if (isQuick) this.#schedule(1 / quickChecks.perInterval);
    else if (isInMinority) this.#schedule(1 / minorityChecks.perInterval);
    else this.#schedule(isUndecided && this.#mayHurry() ? 0 : 1);
  }

  /**
   * Takes a BFF that has passed its check out of use if it is isolated. Returns whether the BFF reaches no majority of
   * the nodes.
   */
  #judgeReach(): boolean {
    const { connectivity, health, streams } = this.#instance;
    if (connectivity === undefined || this.#areRare) return false;
    if (!isIsolated(connectivity, this.#ports.connectivityOfPeers())) {
      this.#isolatedChecks = 0;
      return lacksMajority(connectivity);
    }
    health.checks.readiness = 'isolated';
    if (++this.#isolatedChecks >= minorityChecks.untilStreamsLeave) streams.dismiss();
    return true;
  }

  /**
   * Whether an instance that seems to hang may be checked at once, instead of at the next interval. That applies only
   * to a BFF that has a substitute: a BFF never blocks for seconds, but other services may block that long for one slow
   * request.
   */
  #mayHurry(): boolean {
    return this.#ports.signIdentity !== undefined && this.#ports.hasSubstitute();
  }

  #onStalled(): void {
    const { tick } = this.#instance.idleTimeouts;
    if (this.#timer === undefined || this.#isChecking || tick < this.#nextEarlyTick) return;
    this.#nextEarlyTick = tick + earlyCheckTicks;
    if (this.#mayHurry()) this.#schedule(0);
  }

  /**
   * Checks whether the instance is broken. The result is not recorded as a regular check, because callers cause these
   * checks, and could otherwise make one bad moment count several times.
   */
  async #isBroken(): Promise<boolean> {
    return this.#timer !== undefined && showsBroken(await this.#sharedProbe());
  }

  /** Starts a probe, or returns the probe in progress, so that only one probe runs at a time. */
  #sharedProbe(): Promise<ProbeResult> {
    this.#probing ??= this.#probe().finally(() => {
      this.#probing = undefined;
    });
    return this.#probing;
  }

  async #probe(): Promise<ProbeResult> {
    const target = this.#target;
    const { timeoutMs } = this.#options;
    const attempt = new Attempt(this.#owner, probeRequest, timeoutMs);
    this.#attempt = attempt;
    const identity = this.#ports.signIdentity?.();
    const headers = ['user-agent', 'grapevine-gateway', ...(identity === undefined ? [] : [identityHeader, identity])];
    const request =
      'grpc' in target
        ? grpcHealthRequest(target.grpc, headers)
        : { method: 'GET', path: target.path, headers, body: undefined, upgrade: false };
    attempt.outgoing = this.#instance.probe(request, attempt);
    try {
      const response = await attempt.response;
      if ('grpc' in target) {
        this.#instance.distrust = undefined;
        return (await isServing(response, timeoutMs)) ? 'passed' : 'failed';
      }
      if ('cancel' in response.body) response.body.cancel();
      this.#instance.distrust = response.status < 500 ? undefined : distrustIn(response);
      if (response.status < 400) this.#learnFrom(response);
      if (response.status >= 500) return 'failed';
      return response.status < 400 ? 'passed' : 'rejected';
    } catch (error) {
      if (error instanceof RequestNotSent && !this.#areRare) this.#instance.health.stopped();
      if (error instanceof RequestNotSent && identity === undefined) this.#instance.host.suspect();
      // The gateway does not accept the certificate of the instance.
      const isDistrust = error instanceof GrapevineError && error.code === 'INTERNAL_AUTH_FAILED';
      this.#instance.distrust = isDistrust ? error.message : undefined;
      return error instanceof GrapevineError && error.code === 'UPSTREAM_TIMEOUT' ? 'timeout' : 'failed';
    }
  }

  #learnFrom(response: UpstreamResponse): void {
    this.#instance.release = releaseIn(response);
    this.#instance.connectivity = safeParse(readinessSchema, jsonIn(response)).data?.nodes;
    this.#instance.links?.learnFrom(response.headers);
  }

  /** Whether the instance has sent anything since the last call. */
  #hasNews(): boolean {
    const { http2, life } = this.#instance;
    if (http2.bytesRead > this.#http2Bytes) life.heard();
    this.#http2Bytes = http2.bytesRead;
    return life.takeNews();
  }

  /**
   * Streams have no timeout, and the timeout of requests is long, so their clients would stay with a frozen instance. A
   * live instance may miss checks too, but responds to a PING. Without a substitute, the requests keep waiting, because
   * no other instance could serve them.
   */
  #leaveIfFrozen(): void {
    const { http2, life, health } = this.#instance;
    if (this.#silentChecks < hungAfter) {
      http2.ping();
      return;
    }
    http2.destroy();
    if (!health.checks.arePassing && this.#ports.hasSubstitute()) life.declareFrozen();
    else life.isFrozen = false;
  }
}

/** Returns what a BFF reports about its code. Other services report nothing. */
function releaseIn(response: UpstreamResponse): Release {
  return safeParse(releaseSchema, jsonIn(response)).data ?? unknownRelease;
}

/**
 * Returns the error of a BFF that rejects the gateway, because its clock, keys or certificates differ from the
 * gateway's or from its nodes'.
 */
function distrustIn(response: UpstreamResponse): string | undefined {
  const problem = errorFromProblem(jsonIn(response));
  return problem?.code === 'INTERNAL_AUTH_FAILED' ? problem.message : undefined;
}

function jsonIn({ body }: UpstreamResponse): unknown {
  return Buffer.isBuffer(body) ? jsonOrUndefined(body.toString()) : undefined;
}
