import type { Agent, IncomingHttpHeaders } from 'node:http';
import { linkHeader, linkPath } from '@grapevine/shared/contracts/edge/link.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import type { HostWatch } from '@grapevine/shared/http/host-watch.ts';
import { requestIdHeader } from '@grapevine/shared/http/problem-handler.ts';
import type { HttpRequestOptions } from '@grapevine/shared/http-client/exchange.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { WebSocket } from 'ws';
import type { SignsOfLife } from '../signs-of-life.ts';
import { Link, type LinkOwner } from './link.ts';
import type { LinkedSocket, SocketRequest } from './linked-socket.ts';

/**
 * Sockets on one link. A message crosses each link once, so fewer links are cheaper. But if an instance's address is
 * the address of a load balancer, only additional links reach the other BFFs behind it.
 */
const socketsPerLink = 1_000;
/**
 * Longest time for the handshake of a link, in milliseconds. Requests that wait for the handshake have their own
 * timeouts.
 */
const handshakeMs = 30_000;
/** The headers of a request that the BFF reads. */
const passedHeaders = [identityHeader, requestIdHeader, 'sec-websocket-protocol'];

export interface LinkPorts {
  readonly clock: Clock;
  readonly agent: Agent;
  readonly host: HostWatch;
  readonly life: SignsOfLife;
  /** Returns the gateway's own identity. */
  readonly signIdentity: () => string;
}

/** The links to one BFF. Links are opened when clients need them, and all but one link close when they are empty. */
export class InstanceLinks implements LinkOwner {
  readonly clock: Clock;
  /** The largest message of a client. Undefined unless the BFF has said that it accepts links. */
  #maxMessageBytes: number | undefined;
  readonly #url: URL;
  readonly #ports: LinkPorts;
  readonly #links = new Set<Link>();

  constructor(url: string, ports: LinkPorts) {
    this.#url = new URL(linkPath, url);
    this.#ports = ports;
    this.clock = ports.clock;
  }

  /** Learns whether the BFF accepts links, from its response to a health check or to a tunnelled WebSocket. */
  learnFrom(headers: IncomingHttpHeaders): void {
    this.#maxMessageBytes = Number(headers[linkHeader]) || undefined;
  }

  /** Asks the BFF for a socket. Returns undefined if the BFF accepts no links. */
  open(
    { path, headers: lines }: HttpRequestOptions,
    outcomes: Pick<SocketRequest, 'onAccepted' | 'onDeclined'>,
  ): LinkedSocket | undefined {
    const maxMessageBytes = this.#maxMessageBytes;
    if (maxMessageBytes === undefined) return undefined;
    const headers: Record<string, string> = {};
    for (let at = 0; at < lines.length; at += 2) {
      const name = lines[at] ?? '';
      const value = lines[at + 1] ?? '';
      if (passedHeaders.includes(name)) headers[name] = value;
    }
    const link = this.#links.values().find((one) => isUsable(one) && one.size < socketsPerLink) ?? this.#connect();
    return link.open({ path, headers, maxMessageBytes, ...outcomes });
  }

  onHeard(): void {
    this.#ports.host.heard();
    this.#ports.life.heard();
  }

  onEmpty(link: Link): void {
    if (!isUsable(link) || this.#links.values().some((other) => other !== link && isUsable(other))) link.destroy();
  }

  /** Closes all links, and with them the connections of their clients. */
  destroy(): void {
    for (const link of this.#links) link.destroy();
  }

  #connect(): Link {
    const { agent, host, life, signIdentity } = this.#ports;
    const webSocket = new WebSocket(this.#url, {
      agent,
      headers: { [identityHeader]: signIdentity() },
      handshakeTimeout: handshakeMs,
      perMessageDeflate: false,
      // A message on a link bundles the messages of many sockets. The flow-control windows of these sockets limit the
      // size of the message.
      maxPayload: 0,
    });
    const link = new Link(webSocket, this);
    this.#links.add(link);
    const destroy = (): void => link.destroy();
    const watches = [host.whenVanished(destroy), life.watchStream(destroy)];
    webSocket.on('close', () => {
      this.#links.delete(link);
      for (const stop of watches) stop();
    });
    return link;
  }
}

function isUsable(link: Link): boolean {
  return !link.isClosing && !link.isSuspect;
}
