import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { errorFromProblem } from '@grapevine/shared/errors/problem.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Release } from '@grapevine/shared/process/release.ts';
import { z } from 'zod';
import { Attempt, type AttemptedRequest } from './attempt.ts';
import { grpcHealthRequest, isServing } from './grpc-health.ts';
import { IdleTimeouts } from './idle-timeouts.ts';
import type { UpstreamInstance } from './upstream-instance.ts';
import type { UpstreamResponse } from './upstream-response.ts';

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

export interface HealthCheckOptions {
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** Consecutive failed checks after which an instance is unhealthy. */
  readonly unhealthyAfter: number;
  /** Consecutive passed checks after which it is healthy again. */
  readonly healthyAfter: number;
}

const unknownRelease: Release = { version: 'unknown', commit: 'unknown' };
const releaseSchema = z.object({ version: z.string().max(64), commit: z.string().max(64) });

/** Random spread of the checks, so that several gateways do not send them at the same moment. */
const jitter = 0.2;

/** Dependencies that all health checks share. */
export interface HealthCheckPorts {
  readonly random: Random;
  /** Returns a signed identity of the gateway itself. A BFF that rejects it would reject every caller. Other services get none. */
  readonly signIdentity?: () => string;
}

/** Share of the interval before the first check: a gateway with a wrong key must not appear ready for long. */
const firstCheckShare = 0.1;

/** Consecutive checks without a single byte from an instance after which it counts as hung. With the default times, less than a job's lease. */
const hungAfter = 3;

/** Regularly checks the health of an instance, whether or not it gets requests. */
export class HealthCheck {
  readonly #instance: UpstreamInstance;
  readonly #target: Probe;
  readonly #options: HealthCheckOptions;
  readonly #ports: HealthCheckPorts;
  readonly #idleTimeouts = new IdleTimeouts();
  #timer: NodeJS.Timeout | undefined;
  #attempt: Attempt | undefined;
  #contraryResults = 0;
  /** Consecutive checks that timed out, while the HTTP/2 connections stayed at this number of bytes. */
  #silence = { checks: 0, bytesRead: 0 };

  constructor(instance: UpstreamInstance, target: Probe, options: HealthCheckOptions, ports: HealthCheckPorts) {
    this.#instance = instance;
    this.#target = target;
    this.#options = options;
    this.#ports = ports;
    this.#schedule(firstCheckShare);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#attempt?.cancel();
  }

  #schedule(share = 1): void {
    const spread = 1 + jitter * (2 * this.#ports.random.float() - 1);
    this.#timer = setTimeout(() => void this.#check(), this.#options.intervalMs * share * spread);
    this.#timer.unref();
  }

  async #check(): Promise<void> {
    const result = await this.#probe();
    // Stopped during the check.
    if (this.#timer === undefined) return;
    this.#record(result === 'passed');
    this.#endCallsIfHung(result === 'timeout');
    this.#schedule();
  }

  async #probe(): Promise<'passed' | 'failed' | 'timeout'> {
    const target = this.#target;
    const { timeoutMs } = this.#options;
    const owner = {
      idleTimeouts: this.#idleTimeouts,
      host: this.#instance.host,
      onStream: () => {},
      onFinished: () => {},
    };
    const attempt = new Attempt(owner, probeRequest, timeoutMs);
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
      if (response.status < 400) this.#instance.release = releaseIn(response);
      return response.status < 400 ? 'passed' : 'failed';
    } catch (error) {
      // The gateway does not accept the certificate of the instance.
      const isDistrust = error instanceof GrapevineError && error.code === 'INTERNAL_AUTH_FAILED';
      this.#instance.distrust = isDistrust ? error.message : undefined;
      return error instanceof GrapevineError && error.code === 'UPSTREAM_TIMEOUT' ? 'timeout' : 'failed';
    }
  }

  /** Calls have no idle timeout, so their clients would stay with a hung instance. A live one may miss checks too, but responds to a PING. */
  #endCallsIfHung(hasTimedOut: boolean): void {
    const { http2 } = this.#instance;
    const { bytesRead } = http2;
    const before = bytesRead === this.#silence.bytesRead ? this.#silence.checks : 0;
    this.#silence = { checks: hasTimedOut ? before + 1 : 0, bytesRead };
    if (this.#silence.checks >= hungAfter) http2.destroy();
    else if (hasTimedOut) http2.ping();
  }

  /** `#contraryResults` counts consecutive results that contradict the current state. */
  #record(passed: boolean): void {
    const { healthyAfter, unhealthyAfter } = this.#options;
    this.#contraryResults = passed === this.#instance.healthy ? 0 : this.#contraryResults + 1;
    if (this.#contraryResults < (passed ? healthyAfter : unhealthyAfter) || passed === this.#instance.healthy) return;
    this.#instance.healthy = passed;
    this.#contraryResults = 0;
  }
}

/** Returns what a BFF reports about its code. Other services report nothing. */
function releaseIn({ body }: UpstreamResponse): Release {
  if (!Buffer.isBuffer(body)) return unknownRelease;
  try {
    return releaseSchema.safeParse(JSON.parse(body.toString('utf8'))).data ?? unknownRelease;
  } catch {
    return unknownRelease;
  }
}

/**
 * Returns the error of a BFF that rejects the gateway, because its clock, keys or certificates do not fit the gateway's, or those of its nodes.
 */
function distrustIn({ body }: UpstreamResponse): string | undefined {
  if (!Buffer.isBuffer(body)) return undefined;
  try {
    const problem = errorFromProblem(JSON.parse(body.toString('utf8')));
    return problem?.code === 'INTERNAL_AUTH_FAILED' ? problem.message : undefined;
  } catch {
    // Other services may return anything.
    return undefined;
  }
}
