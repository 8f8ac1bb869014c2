/**
 * Finds the timers and sockets that a test file leaves behind, and with them its subscriptions. The difficult ones do
 * not keep the process alive: unreferenced timers and servers, and sockets that are not read.
 */
import { createHook } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { getCallSites } from 'node:util';
import { portLocks } from '../../test/fixtures/port-locks.ts';
import { describeOpen, hasten, isOwnTimeout, mayStillOpen, type Resource } from './resources.ts';

/** Reaches past Node's own calls to the code that opened something. Each frame costs about 3 µs. */
const stackDepth = 14;
const shownFrames = 3;
/** Closed resources are forgotten in batches of at least this many: few enough for tests that measure the heap. */
const minBatch = 100;
/** Longer than the 1 ms after which a hastened timer runs. */
const roundMs = 10;

const trackingFrame = /^node:(internal\/)?(async_hooks|timers|diagnostics_channel)\b|^:|\/runner\/leftovers\.ts:/;
/** Pools close their idle connections themselves. If the server is still open, that is reported. */
const poolFrame = /\/undici\/|^node:_http_agent:/;

interface Opened {
  /** Weak, because tests check that objects are collected. Node itself holds everything that is open. */
  readonly resource: WeakRef<Resource>;
  /** The calls that opened it, innermost first. */
  readonly frames: readonly string[];
}

let opened: Opened[] = [];
let sweepAt = minBatch;

/** Starts to record what this process opens. */
export function trackResources(): void {
  const init = (_id: number, type: string, _trigger: number, resource: object): void => {
    if (type === 'Timeout') track(resource as Resource);
  };
  createHook({ init, trackPromises: false }).enable();
  for (const channel of ['net.client.socket', 'net.server.socket', 'udp.socket']) {
    subscribe(channel, (message) => track((message as { socket: Resource }).socket));
  }
  subscribe('tracing:net.server.listen:asyncStart', (message) => track((message as { server: Resource }).server));
}

/** Describes what is open now, one line for all that are alike. */
export function listOpen(): string[] {
  const lines = [...stillOpen().values()].map(({ what, frames }) => {
    const outsideNode = frames.filter((frame) => !frame.startsWith('node:')).slice(0, shownFrames);
    return [what, ...outsideNode.map((frame) => frame.replace(`file://${process.cwd()}/`, ''))].join(' at ');
  });
  return [...new Set(lines)];
}

/**
 * Describes what has not ended by itself within `deadlineMs`, and forgets everything. Returns at once if nothing is
 * open. Call it when the event loop is empty.
 *
 * The project's own timeouts run immediately, instead of during the next file. A timeout that sets the next one is
 * thereby told from one that ends, without waiting for either.
 */
export async function awaitLeftovers(deadlineMs: number): Promise<string[]> {
  const deadline = performance.now() + deadlineMs;
  while (stillOpen().size > 0 && performance.now() < deadline) {
    for (const [resource, { frames }] of stillOpen()) if (isOwnTimeout(resource, frames)) hasten(resource);
    await delay(roundMs);
    // A timer may set the next one only after a request or a read.
    await once(process, 'beforeExit');
  }
  const left = listOpen();
  opened = [];
  return left;
}

function track(resource: Resource): void {
  const frames = getCallSites(stackDepth, { sourceMap: false })
    .map(({ scriptName, lineNumber }) => `${scriptName}:${lineNumber}`)
    .filter((frame) => !trackingFrame.test(frame));
  if (frames.some((frame) => poolFrame.test(frame))) return;
  if (opened.length >= sweepAt) {
    opened = opened.filter(canBeLeft);
    sweepAt = 2 * opened.length + minBatch;
  }
  opened.push({ resource: new WeakRef(resource), frames });
}

function canBeLeft({ resource: reference, frames }: Opened): boolean {
  const resource = reference.deref();
  return resource !== undefined && (mayStillOpen(resource) || describeOpen(resource, frames) !== undefined);
}

function stillOpen(): Map<Resource, { readonly what: string; readonly frames: readonly string[] }> {
  return new Map(
    opened.flatMap(({ resource: reference, frames }) => {
      const resource = reference.deref();
      if (resource === undefined || portLocks.has(resource)) return [];
      const what = describeOpen(resource, frames);
      return what === undefined ? [] : [[resource, { what, frames }] as const];
    }),
  );
}
