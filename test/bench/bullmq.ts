import { rival } from './rivals.ts';

interface Closable {
  close(): Promise<void>;
}
interface Connection {
  readonly connection: { readonly path: string; readonly maxRetriesPerRequest: null };
}
/** The parts of the library that the benchmarks use. */
interface BullModule {
  readonly Queue: new (
    name: string,
    options: Connection,
  ) => Closable & {
    add(name: string, data: object, opts: object): Promise<unknown>;
  };
  readonly Worker: new (
    name: string,
    work: () => Promise<void>,
    options: Connection & { readonly concurrency: number },
  ) => Closable;
}

export function bullmq(): BullModule {
  return rival('bullmq') as BullModule;
}
