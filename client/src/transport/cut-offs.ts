/**
 * Records which streams `close()` has cut off, so that a worker can tell that a job may have missed input. The record
 * covers all clients, because a job can use any client. Nothing says which job reads a stream, so a stream is
 * attributed to all jobs that were running when the stream was opened or last used.
 */
import { endedBy, whenAborted } from './when-aborted.ts';

/** The uses of all streams are numbered in their order. */
let lastUse = 0;
/** The latest use of a stream that is cut off. */
let lastCutOff = 0;

export interface StreamEnd extends AbortController {
  /** Call this when the application begins a loop over the stream, or asks for an item outside a loop. */
  recordUse(): void;
}

/** Like `endedBy`, for a stream that ends without an error when `closing` is aborted. */
export function untilClosed(closing: AbortSignal, signal?: AbortSignal): StreamEnd {
  let use = ++lastUse;
  let isCutOff = false;
  const ended = endedBy(closing, signal);
  whenAborted(ended.signal, () => {
    // A `TopicState` ends its inner streams by `signal`, and reopens them by itself. That is not a use by a job, so
    // such an end is no cut-off.
    isCutOff = closing.aborted && !signal?.aborted;
    if (isCutOff) lastCutOff = Math.max(lastCutOff, use);
  });
  const recordUse = (): void => {
    use = ++lastUse;
    if (isCutOff) lastCutOff = use;
  };
  return Object.assign(ended, { recordUse });
}

/** Returns a function that tells whether `close()` has cut off a stream that was used after this call. */
export function watchCutOffs(): () => boolean {
  const before = lastUse;
  return () => lastCutOff > before;
}
