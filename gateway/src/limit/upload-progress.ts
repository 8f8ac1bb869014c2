import type { EdgeRequest } from '../request/request-context.ts';

/**
 * The slowest upload that gets more time. The slowest mobile networks are faster, but a client that only wants to hold
 * a connection has to keep sending data.
 */
const minBytesPerSecond = 1_000;

/**
 * Whether an incomplete request deserves another period: enough of its body has arrived in the last period, or the
 * upstream has stopped reading, for which there is a separate timeout. Call this function once at the end of each
 * period.
 */
export function keepsUploading(request: EdgeRequest, periodMs: number): boolean {
  const { context, body } = request;
  context.longUpload = request;
  const bytes = context.recentBodyBytes;
  context.recentBodyBytes = 0;
  return !context.finished && (bytes >= (minBytesPerSecond * periodMs) / 1_000 || body.isPaused());
}
