import { once } from 'node:events';
import { connect } from 'node:net';
import type { PlannedProcess } from '@grapevine/shared/config/planned-processes.ts';
import { padding, paddingHeader } from '@grapevine/shared/contracts/cluster/health-headers.ts';
import { lastingLookup } from '@grapevine/shared/http-client/lasting-lookup.ts';
import type { AskProcess } from './ask-process.ts';

export interface ProcessReport extends PlannedProcess {
  /**
   * The port at which the process does not respond, and the reason. All three are absent if the process responds, or
   * has no `url`.
   */
  readonly silentPort?: number;
  readonly trouble?: string;
  readonly kind?: 'refused' | 'unreachable' | 'stalled' | 'large-packets' | 'rejected';
}
type Trouble = Required<Pick<ProcessReport, 'trouble' | 'kind'>>;

/** Milliseconds in which a process must respond: as many as a node has for a report. */
export const checkMs = 3_000;
/** The kernel accepts a connection even for a busy process, so connecting takes only one round trip. */
const connectMs = 500;

/** Asks a process whether it runs. Never rejects. */
export async function checkProcess(
  process: PlannedProcess,
  ask: AskProcess,
  timeoutMs = checkMs,
): Promise<ProcessReport> {
  const { host, url, publicPort, publicHost = host } = process;
  if (url === undefined) return process;
  const { hostname, port, protocol } = new URL(url);
  const silentPort = Number(port || (protocol === 'https:' ? 443 : 80));

  // The certificate for clients can be for any name and from any authority, so this port gets no request.
  if (publicPort !== undefined) {
    const closed = await attempt(timeoutMs, (signal) => connectOnce(publicHost, publicPort, signal));
    if (closed !== undefined) return { ...process, silentPort: publicPort, ...troubleOf(closed, timeoutMs) };
  }

  const headers = { [paddingHeader]: padding };
  const askLarge = (ms: number) => attempt(ms, (signal) => ask(url, '/healthz', { signal, headers }));
  const failure = await askLarge(timeoutMs);
  if (failure === undefined) return process;
  const found = { ...process, silentPort, ...troubleOf(failure, timeoutMs) };
  if (failure !== 'timeout') return found;

  const address = hostname.replace(/^\[|\]$/g, '');
  const [smallFailure, connectFailure] = await Promise.all([
    attempt(connectMs, (signal) => ask(url, '/healthz', { signal })),
    attempt(connectMs, (signal) => connectOnce(address, silentPort, signal)),
  ]);
  if (smallFailure === undefined) {
    // The process may only have paused, so the large request is repeated.
    if ((await askLarge(timeoutMs / 2)) === undefined) return process;
    return { ...found, kind: 'large-packets', trouble: 'it responds to small requests, but not to large ones' };
  }
  if (connectFailure !== undefined) return found;
  const trouble = `${found.trouble}, although it accepts connections: it hangs, or the path drops large packets`;
  return { ...found, kind: 'stalled', trouble };
}

type Failure = NodeJS.ErrnoException | 'timeout';

/** Returns why `step` has failed; undefined if it has succeeded. */
async function attempt(ms: number, step: (signal: AbortSignal) => Promise<unknown>): Promise<Failure | undefined> {
  const signal = AbortSignal.timeout(ms);
  try {
    await step(signal);
    return undefined;
  } catch (error) {
    return signal.aborted ? 'timeout' : (error as NodeJS.ErrnoException);
  }
}

function troubleOf(failure: Failure, timeoutMs: number): Trouble {
  if (failure === 'timeout') return { kind: 'unreachable', trouble: `no response in ${timeoutMs} ms` };
  const trouble = failure.message || `${failure.code}`;
  if (failure.code === 'ECONNREFUSED') return { kind: 'refused', trouble };
  // A host name with several addresses fails with an `AggregateError`.
  const isUnconnected = failure instanceof AggregateError || ['connect', 'getaddrinfo'].includes(`${failure.syscall}`);
  return { kind: isUnconnected ? 'unreachable' : 'rejected', trouble };
}

async function connectOnce(host: string, port: number, signal: AbortSignal): Promise<void> {
  const socket = connect({ port, host, lookup: lastingLookup });
  await once(socket, 'connect', { signal }).finally(() => socket.destroy());
}
