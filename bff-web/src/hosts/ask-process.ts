import { directFetch } from '@grapevine/shared/http/direct-fetch.ts';
import type { PeerFetch, PeerRequest } from '@grapevine/shared/http-client/peer-fetch.ts';

/** Returns the body of the response. Rejects unless its status is 200. */
export type AskProcess = (url: string, target: string, request: PeerRequest) => Promise<string>;

/** The size limit covers the longest response, which has a failure for each of 1,024 processes. */
const maxResponseBytes = 1024 * 1024;

/** `tlsFetch` trusts the cluster's authority. */
export function processAsker(tlsFetch: PeerFetch = directFetch): AskProcess {
  return async (url, target, request) => {
    const whole = new URL(target, url);
    const response = await (whole.protocol === 'https:' ? tlsFetch : directFetch)(whole, request);
    const text = await response.text(maxResponseBytes);
    if (response.status !== 200) throw new Error(`status ${response.status}`);
    return text;
  };
}
