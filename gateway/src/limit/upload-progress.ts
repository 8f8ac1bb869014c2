import type { EdgeRequest } from '../request/request-context.ts';

/** Below the slowest mobile networks, but a client that only wants to hold a connection has to pay for it. */
const minBytesPerSecond = 1_000;

/**
 * Whether an incomplete request deserves another period: enough of its body has arrived in the last period, or the
 * upstream has stopped reading, for which there is a separate timeout. Call it once at the end of each period.
 */
export function keepsUploading(request: EdgeRequest, periodMs: number): boolean {
  const { context, body } = request;
  context.longUpload = request;
  const bytes = context.recentBodyBytes;
  context.recentBodyBytes = 0;
  return !context.finished && (bytes >= (minBytesPerSecond * periodMs) / 1_000 || body.isPaused());
}
