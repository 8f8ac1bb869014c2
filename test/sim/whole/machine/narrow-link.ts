import type { Disturbance } from './links.ts';
import type { Time } from './time.ts';

/** A router drops packets that would wait longer for the link, in milliseconds. */
const maxQueuedMs = 500;

/** Gives the link of a host this bandwidth in each direction. */
export function narrowLinkOf(host: string, time: Time, kilobytesPerSecond: number): Disturbance {
  const outgoing = bottleneck(time, kilobytesPerSecond);
  const incoming = bottleneck(time, kilobytesPerSecond);
  return (from, to, ...packet) => {
    if (from === host) return outgoing(from, to, ...packet);
    return to === host ? incoming(from, to, ...packet) : 0;
  };
}

/** One direction of a link, whose packets wait for each other. */
function bottleneck(time: Time, bytesPerMs: number): Disturbance {
  let freeAtMs = 0;
  return (_from, _to, _protocol, bytes) => {
    if (freeAtMs > time.nowMs + maxQueuedMs) return Number.POSITIVE_INFINITY;
    freeAtMs = Math.max(freeAtMs, time.nowMs) + bytes / bytesPerMs;
    return freeAtMs - time.nowMs;
  };
}
