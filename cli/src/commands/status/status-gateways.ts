/** `status` is needed most while a host is down, so it can ask any gateway of a deployment. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Problem } from '@grapevine/shared/health/problem.ts';
import { GatewayClient } from '../../calls/gateway-client.ts';
import { findTarget, type Target, type TargetOptions } from '../../calls/target.ts';
import type { Context } from '../../context.ts';

/** The next gateway is asked too after this time, which is a little longer than bff-web waits for a silent process. */
const headStartMs = 4_000;
/**
 * The most gateways that are asked. They are asked `headStartMs` apart, so more would not fit into the time limit of
 * `--check`.
 */
const maxGateways = 5;

export interface FirstResponse<Result> {
  readonly result: Result;
  /** The client for the gateway that has responded. */
  readonly client: GatewayClient;
  /** One problem per gateway that has failed, or that was asked earlier and is still silent. */
  readonly failures: readonly Problem[];
}

/** Returns the gateway that the options select, followed by the other gateways of its deployment. */
export async function findTargets(context: Context, options: TargetOptions): Promise<Target[]> {
  const first = await findTarget(context, options);
  const listed = context.host.env['GRAPEVINE_GATEWAYS']?.split(/\s+/).filter((url) => URL.canParse(url)) ?? [];
  // A list without the selected gateway is left over from another deployment, which must not get the token.
  if (options.url !== undefined || !listed.includes(first.url)) return [first];
  return Array.from(new Set([first.url, ...listed]), (url) => ({ ...first, url })).slice(0, maxGateways);
}

/** Asks one gateway after the other, until one responds. If none does, throws the error of the first gateway. */
export async function askAny<Result>(
  targets: readonly Target[],
  ask: (client: GatewayClient) => Promise<Result>,
  stop?: AbortSignal,
): Promise<FirstResponse<Result>> {
  const done = new AbortController();
  const signal = AbortSignal.any([done.signal, ...(stop === undefined ? [] : [stop])]);
  const failures = new Map<Target, Problem>();
  const attempt = async (target: Target): Promise<FirstResponse<Result>> => {
    try {
      const result = await ask(new GatewayClient(target, signal));
      done.abort();
      for (const earlier of targets.slice(0, targets.indexOf(target))) {
        // A gateway's silence gets the rank `effect`, because another fault may have delayed its response. That other
        // fault is then listed first.
        failures.getOrInsert(earlier, {
          ...failureAt(earlier.url, `no response in ${headStartMs} ms`),
          rank: 'effect',
        });
      }
      return { result, client: new GatewayClient(target, stop), failures: [...failures.values()] };
    } catch (error) {
      failures.set(target, failureAt(target.url, error));
      throw error;
    }
  };
  const attempts: Promise<FirstResponse<Result>>[] = [];
  try {
    for (const target of targets) {
      const started = attempt(target);
      attempts.push(started);
      await Promise.race([started, delay(headStartMs, undefined, { signal })]).catch(() => {});
      if (signal.aborted) break;
    }
    return await Promise.any(attempts);
  } catch (error) {
    throw error instanceof AggregateError ? error.errors[0] : error;
  } finally {
    done.abort();
  }
}

function failureAt(url: string, error: unknown): Problem {
  return {
    sentence: `the gateway at ${url} has failed this command, so another one was asked`,
    details: [error instanceof Error ? error.message : String(error)],
    suspects: [new URL(url).hostname.replace(/^\[|\]$/g, '')],
    place: { page: 'gateway' },
    runbook: 'docs/reference/runbooks.md#grapevinegatewaydown',
  };
}
