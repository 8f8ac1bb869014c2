import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { maxDatagramBytes } from '../wire/limits.ts';
import type { Address } from '../wire/messages.ts';
import type { DatagramListener, Transport } from './transport.ts';

/** Additional datagrams are lost, like datagrams that a UDP receiver does not read in time. */
const maxInFlight = 4_096;
const firstFreePort = 49_152;

/**
 * A network within one process. Datagrams arrive in order at the next turn of the event loop. They are only lost if
 * nobody listens, if they are too large for UDP, or if more than `maxInFlight` are pending. The simulator adds loss,
 * delay and partitions.
 */
export class MemoryNetwork {
  readonly #ports = new Map<string, DatagramListener>();
  #nextPort = firstFreePort;
  #inFlight = 0;

  /** Opens a transport at `address`; port 0 selects a free port. Throws `PORT_TAKEN` if the address is in use. */
  open(address: Address): Transport {
    const bound: Address = { host: address.host, port: address.port === 0 ? this.#nextPort++ : address.port };
    const key = keyOf(bound);
    if (this.#ports.has(key)) throw new GrapevineError('PORT_TAKEN', `Port ${bound.port} on ${bound.host} is in use.`);
    this.#ports.set(key, () => {});
    let open = true;
    return {
      address: bound,
      send: (to, bytes) => {
        if (open) this.#send(bound, to, bytes);
      },
      onDatagram: (listener) => {
        if (open) this.#ports.set(key, listener);
      },
      close: async () => {
        if (open) this.#ports.delete(key);
        open = false;
      },
    };
  }

  #send(from: Address, to: Address, bytes: Uint8Array): void {
    if (bytes.length > maxDatagramBytes || this.#inFlight === maxInFlight) return;
    this.#inFlight += 1;
    const copy = new Uint8Array(bytes);
    setImmediate(() => {
      this.#inFlight -= 1;
      this.#ports.get(keyOf(to))?.(copy, from);
    });
  }
}

function keyOf({ host, port }: Address): string {
  return `${host} ${port}`;
}
