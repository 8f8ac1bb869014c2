import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { WebSocket } from 'ws';
import { cpuMicroseconds, privateMegabytes, processTree } from '../process-cost.ts';

/** A product that delivers messages to WebSockets. */
export interface LiveServer extends AsyncDisposable {
  /** Its processes, without their descendants. */
  readonly pids: readonly number[];
  /**
   * Opens the WebSocket of a user, and resolves when the server has read its subscriptions. Rejects if it is refused.
   */
  subscribe(user: number, topics: readonly string[]): Promise<WebSocket>;
  /** Rejects unless the message was accepted. */
  publish(topic: string, body: string): Promise<void>;
}

/** Starts a server for this many WebSockets, with its files in `folder`. */
export type StartLiveServer = (directory: string, sockets: number) => Promise<LiveServer>;

/** Connections that are opened at the same time. */
const openedAtOnce = 50;
const bodyLength = 200;

/** Returns what all servers of one process have in common. */
export function childServer(child: ChildProcess): Pick<LiveServer, 'pids' | typeof Symbol.asyncDispose> {
  assert.ok(child.pid !== undefined);
  return {
    pids: [child.pid],
    async [Symbol.asyncDispose]() {
      if (child.kill('SIGKILL')) await once(child, 'exit');
    },
  };
}

export function cpuOf({ pids }: LiveServer): number {
  return pids.flatMap(processTree).reduce((sum, one) => sum + cpuMicroseconds(one), 0);
}

export function kilobytesOf({ pids }: LiveServer): number {
  return 1_000 * pids.flatMap(processTree).reduce((sum, one) => sum + privateMegabytes(one), 0);
}

/** Opens WebSockets, and closes them with `resources`. `onNote` is called for every delivery. */
export async function subscribeAll(
  server: LiveServer,
  resources: AsyncDisposableStack,
  { sockets, topicsOf }: { readonly sockets: number; readonly topicsOf: (user: number) => readonly string[] },
  onNote: (user: number, note: string) => void,
): Promise<void> {
  const open = async (user: number): Promise<void> => {
    const socket = await server.subscribe(user, topicsOf(user));
    resources.defer(() => socket.terminate());
    socket.on('message', (data) => {
      const note = String(data).split('@@')[1];
      if (note !== undefined) onNote(user, note);
    });
  };
  for (let first = 0; first < sockets; first += openedAtOnce) {
    // A refused user shows as missing deliveries.
    await Promise.allSettled(
      Array.from({ length: Math.min(openedAtOnce, sockets - first) }, (_, i) => open(first + i)),
    );
  }
}

/** Returns a body in which subscribers find `note`, whatever the protocol around it. */
export function bodyWith(note: string | number): string {
  return `@@${note}@@`.padEnd(bodyLength, 'x');
}

/** Calls `send` on schedule, however slow the responses are. */
export async function paced(count: number, perSecond: number, send: (index: number) => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: count }, (_, index) => delay((index * 1_000) / perSecond, index).then(send)));
}

/** Sends a request, and rejects unless it succeeds. */
export async function post(url: string, body: string, headers: Record<string, string> = {}): Promise<void> {
  const response = await fetch(url, { method: 'POST', body, headers });
  const text = await response.text();
  if (!response.ok) throw new Error(`${url} responded with ${response.status}: ${text}`);
}
