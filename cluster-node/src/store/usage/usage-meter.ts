import type { DiskUsage } from '@grapevine/shared/contracts/cluster/node-space.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Table } from '../key-value.ts';
import type { DatabaseSizes } from '../lmdb/lmdb-key-value.ts';
import { Growth } from './growth.ts';

export interface UsagePorts {
  readonly sizes: () => DatabaseSizes;
  /** See `DiskReserve.roomBytes`. */
  readonly roomBytes: () => number | undefined;
  readonly isCatchingUp: () => boolean;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/** Tells what takes the space of a node's database, and when its disk will be full. */
export class UsageMeter {
  readonly #ports: UsagePorts;
  readonly #growth = new Growth();

  constructor(ports: UsagePorts) {
    this.#ports = ports;
  }

  /** Call it regularly, because the forecast comes from earlier calls. Throws if the database cannot be read. */
  measure(): DiskUsage {
    const { usedBytes, reusableBytes, byTable } = this.#ports.sizes();
    // A node that catches up copies the history much faster than it was written, which would distort the forecast.
    if (this.#ports.isCatchingUp()) this.#growth.clear();
    else this.#growth.add(this.#ports.clock.monotonicMs(), usedBytes);
    const bytesOf = (...tables: Table[]): number => tables.reduce((sum, table) => sum + (byTable.get(table) ?? 0), 0);
    const messagesBytes = bytesOf('segments');
    const proofsBytes = bytesOf('tiles', 'heads');
    const indexesBytes = bytesOf('topics', 'postings', 'hidden', 'runs', 'parity');
    const roomBytes = this.#ports.roomBytes() ?? null;
    const growthBytesPerDay = this.#growth.bytesPerDay ?? null;
    return {
      messagesBytes,
      proofsBytes,
      indexesBytes,
      // A commit between the reads of two counters can make a difference negative.
      otherBytes: Math.max(0, usedBytes - messagesBytes - proofsBytes - indexesBytes),
      reusableBytes: Math.max(0, reusableBytes),
      roomBytes,
      growthBytesPerDay,
      daysUntilFull: daysUntilFull(roomBytes, growthBytesPerDay),
    };
  }
}

function daysUntilFull(roomBytes: number | null, bytesPerDay: number | null): number | null {
  if (roomBytes === 0) return 0;
  return roomBytes === null || bytesPerDay === null || bytesPerDay <= 0 ? null : roomBytes / bytesPerDay;
}
