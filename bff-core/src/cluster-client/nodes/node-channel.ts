import type { HostWatch } from '@grapevine/shared/http/host-watch.ts';
import type { StreamedResponse } from '@grapevine/shared/http-client/streamed-call.ts';
import type { ChannelRequest, ChannelResponse } from '@grapevine/shared/node-calls/json-call.ts';

/**
 * The only way from the cluster client to a node. `HttpChannel` is the real implementation; tests can have nodes in
 * memory.
 */
export interface NodeChannel {
  /** The base URL of the node. */
  readonly url: string;
  readonly host: Pick<HostWatch, 'away' | 'shouldAvoid'>;
  /**
   * Throws `NodeFailure`, after `timeoutMs` at the latest, or the reason with which `signal` was aborted. Calls
   * `onWaiting` whenever the node reports that the request waits for something.
   */
  request(request: ChannelRequest, onWaiting?: () => void): Promise<ChannelResponse>;
  /** Opens a stream. Aborting `signal` ends it at any time. Throws like `request`. */
  open(path: string, headers: ChannelRequest['headers'], signal: AbortSignal): Promise<StreamedResponse>;
  /** Waits for open calls and closes streams immediately. */
  close(): Promise<void>;
}
