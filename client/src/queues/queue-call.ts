import type { Api, CallOptions } from '../transport/api.ts';
import { uncompressed } from '../transport/uncompressed.ts';

/** Maximum number of jobs in one call: the API's limit. */
export const jobsPerCall = 100;
/**
 * How long the server waits for news before it responds to a long poll, in milliseconds. Below the limits of proxies on
 * the way.
 */
export const waitMs = 20_000;

/** Calls a method of `grapevine.v1.Queues`, and returns its response. `moreHeaders` is called for each attempt. */
export function callQueues(
  api: Api,
  method: string,
  body: object,
  options: CallOptions,
  moreHeaders?: () => object,
): Promise<unknown> {
  const headers = () => ({ ...uncompressed, ...moreHeaders?.() });
  return api.call({ method: 'POST', path: `/grapevine.v1.Queues/${method}`, body, headers }, options);
}
