/** What the check for leftovers needs to know about each kind of resource. */
import { Socket as UdpSocket } from 'node:dgram';
import { Server, Socket } from 'node:net';

/** Node has no public way to read the state of a timer. */
interface Timer extends NodeJS.Timeout {
  readonly _destroyed: boolean;
  readonly _repeat: number | null;
  _idleTimeout: number;
}

export type Resource = Timer | Socket | Server | UdpSocket;

/**
 * Node and libraries offer no way to cancel some of their timeouts, such as those of `AbortSignal.timeout` and of the
 * counters of rate limits. One that is longer than this, in milliseconds, does not count as ending by itself.
 */
const longestTimeoutMs = 7 * 24 * 3_600_000;

/**
 * Returns undefined if `resource` is closed, or is a library's timeout that ends by itself. `frames` are the calls that
 * opened it, innermost first.
 */
export function describeOpen(resource: Resource, frames: readonly string[]): string | undefined {
  if (resource instanceof Server) return resource.listening ? 'a listening server' : undefined;
  if (resource instanceof UdpSocket) return isBound(resource) ? 'a UDP socket' : undefined;
  // A socket is also pending after it was passed to another process.
  if (resource instanceof Socket) return resource.destroyed || resource.pending ? undefined : 'a connection';
  if (resource._destroyed || isSleepingSampler(resource, frames)) return undefined;
  if (resource._repeat !== null) return `an interval of ${resource._repeat} ms`;
  const counts = resource.hasRef() || resource._idleTimeout > longestTimeoutMs || isOwnTimeout(resource, frames);
  return counts ? `a timeout of ${Math.round(resource._idleTimeout)} ms` : undefined;
}

/** Whether `resource`, if it is not open, may be about to connect or to listen. */
export function mayStillOpen(resource: Resource): boolean {
  return resource instanceof Socket ? !resource.destroyed : resource instanceof Server || resource instanceof UdpSocket;
}

/** Whether `resource` is a timeout that this project's code has set, and that is meant to run. */
export function isOwnTimeout(resource: Resource, [caller = 'node:']: readonly string[]): resource is Timer {
  if (!('_repeat' in resource) || resource._repeat !== null || resource._idleTimeout > longestTimeoutMs) return false;
  return !caller.startsWith('node:') && !caller.includes('/node_modules/');
}

/** Lets `timer` run after 1 ms. If it then refreshes itself, it has its original duration. */
export function hasten(timer: Timer): void {
  const ms = timer._idleTimeout;
  timer._idleTimeout = 1;
  timer.refresh();
  timer._idleTimeout = ms;
}

/** The Prometheus client cannot stop the interval of its default metrics, so `withoutLoopTimers` puts it to sleep. */
function isSleepingSampler(timer: Timer, frames: readonly string[]): boolean {
  const isOfClient = frames.some((frame) => frame.includes('/@prometheus-io/client/'));
  return isOfClient && timer._idleTimeout > longestTimeoutMs && !timer.hasRef();
}

function isBound(socket: UdpSocket): boolean {
  try {
    return socket.address().port > 0;
  } catch {
    return false;
  }
}
