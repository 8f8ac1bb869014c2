import type { DatagramListener } from '@grapevine/cluster-node/network/transport/transport.ts';
import type { Network } from '@grapevine/cluster-node/start/node-ports.ts';
import type { Trace } from '../../trace.ts';
import type { Links } from './links.ts';
import type { SimProcess } from './sim-process.ts';
import type { Time } from './time.ts';

/** UDP between the hosts, each of which has one socket. */
export class Datagrams {
  sent = 0;
  isRepeated = (): boolean => false;
  readonly #receivers = new Map<string, DatagramListener>();
  readonly #time: Time;
  readonly #links: Links;
  readonly #trace: Trace;

  constructor(time: Time, links: Links, trace: Trace) {
    this.#time = time;
    this.#links = links;
    this.#trace = trace;
  }

  open(process: SimProcess, port: number): Network['datagrams'] {
    const address = { host: process.host.name, port };
    const counts = { sentDatagrams: 0, sentBytes: 0, receivedDatagrams: 0, receivedBytes: 0, dropped: 0, errors: {} };
    let isOpen = true;
    return {
      address,
      counts,
      send: (to, bytes) => {
        if (!isOpen || !process.isAlive) return;
        this.sent++;
        this.#trace.note(this.#time.nowMs, address.host, to.host, bytes.length);
        do {
          const delayMs = this.#links.delayMs(address.host, to.host, 'udp', bytes.length);
          if (Number.isFinite(delayMs)) this.#time.after(delayMs, () => this.#receivers.get(to.host)?.(bytes, address));
        } while (this.isRepeated());
      },
      onDatagram: (listener) =>
        this.#receivers.set(address.host, (bytes, from) => process.run(() => isOpen && listener(bytes.slice(), from))),
      close: async () => {
        isOpen = false;
      },
    };
  }
}
