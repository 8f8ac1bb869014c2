/** Node's own HTTP over simulated connections, for nodes and BFFs. */
import { createServer, request as httpRequest } from 'node:http';
import type { Duplex } from 'node:stream';
import type { NodeChannel } from '@grapevine/bff-core/cluster-client/nodes/node-channel.ts';
import type { Network } from '@grapevine/cluster-node/start/node-ports.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import type { HttpClient } from '@grapevine/shared/http-client/http-client.ts';
import type { PeerFetch } from '@grapevine/shared/http-client/peer-fetch.ts';
import { StreamedCall } from '@grapevine/shared/http-client/streamed-call.ts';
import { shareOf } from '@grapevine/shared/identity/request-share.ts';
import { JsonCall } from '@grapevine/shared/node-calls/json-call.ts';
import { failureOf, NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import type { Connections } from './connections.ts';
import type { SimProcess } from './sim-process.ts';

/** Time for which a server that stops lets open requests finish, in milliseconds. */
const drainMs = 500;
/** As in `listenForApi`: these wait for no other request. */
const checks = ['/healthz', '/v1/members'];
/** A request without a body takes as much CPU time as this many bytes. */
const requestBytes = 512;
/** As in `HttpChannel`: the longest waits of a stream for its head, and then for any data. */
const [streamHeadMs, streamSilenceMs] = [10_000, 37_500];
/** As in `PeerClients`. */
const peerSilenceMs = 300_000;

export function serveOn(connections: Connections, process: SimProcess, port: number): Network['serve'] {
  return async (api, endStreams) => {
    const server = createServer({ maxHeaderSize: 80 * 1024 }, (request, response) => {
      if (checks.includes(request.url ?? '')) return api(request, response);
      const bytes = requestBytes + Number(request.headers['content-length'] ?? 0);
      process.cpu.beginRequest(shareOf(request.headers[identityHeader]), bytes, () => api(request, response));
    });
    const open = new Set<Duplex>();
    const accept = (socket: Duplex): void => {
      open.add(socket.once('close', () => open.delete(socket)));
      server.emit('connection', socket);
    };
    connections.listeners.set(process.host.name, { process, accept });
    const stop = async (): Promise<void> => {
      connections.listeners.delete(process.host.name);
      endStreams();
      await process.wait(drainMs);
      for (const socket of open) socket.destroy();
    };
    return { port, stop };
  };
}

export function fetchFrom(connections: Connections, process: SimProcess): PeerFetch {
  return async (url, { method = 'GET', headers = {}, body, signal }) => {
    const { hostname, pathname, search } = new URL(url);
    const request = { method, path: pathname + search, headers: Object.entries(headers).flat(), body, upgrade: false };
    const client = clientOf(connections, process, hostname, [peerSilenceMs, peerSilenceMs]);
    return new StreamedCall(client, request, signal).response;
  };
}

/** Unlike `HttpChannel`, it never learns that a host has vanished, and so always waits for its timeouts. */
export function channelTo(connections: Connections, process: SimProcess, url: string): NodeChannel {
  const { hostname } = new URL(url);
  const host = { away: false, shouldAvoid: false, heard: ignore, suspect: ignore };
  return {
    url,
    host,
    async request({ method, path, body, headers, timeoutMs, signal }, onWaiting) {
      signal?.throwIfAborted();
      const startTimer = () =>
        process.setTimer(() => call.abort(new NodeFailure('timeout', `${url} is late`)), timeoutMs);
      const restartTimer = (): void => {
        timer.close();
        timer = startTimer();
        onWaiting?.();
      };
      const request = { method, path, headers: Object.entries(headers).flat(), body, upgrade: false };
      const call = new JsonCall({ url, host }, clientOf(connections, process, hostname), request, restartTimer);
      let timer = startTimer();
      const abort = (): void => call.abort(signal?.reason);
      signal?.addEventListener('abort', abort);
      try {
        return await call.response;
      } finally {
        timer.close();
        signal?.removeEventListener('abort', abort);
      }
    },
    async open(path, headers, signal) {
      const request = { method: 'GET', path, headers: Object.entries(headers).flat(), body: undefined, upgrade: false };
      const client = clientOf(connections, process, hostname, [streamHeadMs, streamSilenceMs]);
      const call = new StreamedCall(client, request, signal);
      return call.response.catch((error: unknown) => {
        signal.throwIfAborted();
        throw failureOf(url, error, call.isSent);
      });
    },
    close: async () => {},
  };
}

/** Sends each request on a connection of its own. The limits are those for the head, and for silence after it. */
function clientOf(
  connections: Connections,
  process: SimProcess,
  host: string,
  [headMs, silenceMs]: readonly number[] = [],
): Pick<HttpClient, 'send'> {
  return {
    send({ method, path, headers, body }, sink) {
      const createConnection = () => connections.connect(process, host);
      const length = body === undefined ? [] : ['content-length', `${Buffer.byteLength(body as string)}`];
      const request = httpRequest({ method, path, headers: [...headers, 'host', host, ...length], createConnection });
      let timer: { close(): void } | undefined;
      let isOver = false;
      const end = (tellSink?: () => void): void => {
        if (isOver) return;
        isOver = true;
        timer?.close();
        request.destroy();
        tellSink?.();
      };
      const outgoing = { sent: true, cancel: () => end() };
      const fail = (error: NodeJS.ErrnoException): void => {
        outgoing.sent = error.code !== 'ECONNREFUSED';
        end(() => sink.failed(error, outgoing.sent));
      };
      const waitAtMost = (ms: number | undefined): void => {
        timer?.close();
        const silent = (): void => fail(Object.assign(new Error('it is silent'), { code: 'UND_ERR_BODY_TIMEOUT' }));
        if (ms !== undefined) timer = process.setTimer(silent, ms);
      };
      waitAtMost(headMs);
      request.on('error', fail).on('information', ({ statusCode }) => isOver || sink.interim(statusCode, {}));
      request.on('response', (response) => {
        waitAtMost(silenceMs);
        response.on('error', fail).on('end', () => end(() => sink.ended()));
        response.on('data', (chunk: Buffer) => {
          if (isOver) return;
          waitAtMost(silenceMs);
          sink.received(chunk);
        });
        // Real nodes keep their connections open.
        if (!isOver) sink.started(response.statusCode ?? 0, { ...response.headers, connection: undefined }, response);
      });
      request.end(body);
      return outgoing;
    },
  };
}

function ignore(): void {}
