import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { messagesResponseSchema, syncResponseSchema } from '@grapevine/shared/contracts/node-api.ts';
import { encodeCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import type { NodeApi } from '../e2e/node-api.ts';
import { NodeFamily } from '../e2e/node-process.ts';
import { freeBasePort } from '../fixtures/free-base-port.ts';
import { NodeAppender } from './append-node.ts';
import type { Benchmark, Contender } from './harness.ts';
import { privateMegabytes } from './process-cost.ts';

const few = 10_000;
const many = 1_000_000;
const body = 'm'.repeat(256);
/** A multiple of the segment size, and at most the length of the appender's queue. */
const inFlight = 2_000;
/** Number of pages read from the beginning of the topic and of the log: more than any cache can hold. */
const pages = 400;

const megabytes = { unit: 'MB', better: 'lower' } as const;

/** Starts a node with existing data. Its heap must not grow with the number of stored messages. */
export const memory: Benchmark = {
  name: 'memory',
  title: `a node with ${many.toLocaleString('en-US')} messages of ${body.length} B`,
  figures: [
    { what: 'from its start until it is ready', unit: 'ms', better: 'lower', targets: [{ must: 3_000 }] },
    { what: 'private memory when ready', ...megabytes, targets: [{ must: 250 }] },
    { what: `private memory after ${2 * pages} pages were read`, ...megabytes, targets: [{ must: 250 }] },
  ],
  rounds: 3,
  prepare: async () => {
    const folder = mkdtempSync(join(tmpdir(), 'grapevine-bench-memory-'));
    try {
      return {
        contenders: [
          await contender(`grapevine, ${many.toLocaleString('en-US')} messages`, join(folder, 'many'), many),
          await contender(`grapevine, ${few.toLocaleString('en-US')} messages`, join(folder, 'few'), few),
        ],
        close: async () => rmSync(folder, { recursive: true }),
      };
    } catch (error) {
      rmSync(folder, { recursive: true });
      throw error;
    }
  },
};

async function contender(name: string, dataDir: string, messages: number): Promise<Contender> {
  // Without seeds, because waiting for missing nodes would only delay the start.
  const environment = { GRAPEVINE_NODE__SEEDS: '[]' };
  const family = await NodeFamily.create({ dataDir, basePort: await freeBasePort(1), environment });
  await fill(family.folder(1), messages);
  return {
    name,
    run: async () => {
      const started = performance.now();
      const node = await family.start(1);
      const readyMs = performance.now() - started;
      try {
        const idle = privateMegabytes(node.pid);
        await readPages(node.api);
        return [readyMs, idle, privateMegabytes(node.pid)];
      } finally {
        await node.end('SIGTERM');
      }
    },
  };
}

async function fill(dataDir: string, messages: number): Promise<void> {
  const appender = await NodeAppender.open(dataDir);
  let left = messages;
  const publisher = async (): Promise<void> => {
    while (left-- > 0) await appender.append(body);
  };
  await Promise.all(Array.from({ length: inFlight }, publisher));
  await appender.close();
}

async function readPages(api: NodeApi): Promise<void> {
  let after = '';
  let since = '';
  for (let page = 0; page < pages; page++) {
    const topic = messagesResponseSchema.parse(
      JSON.parse((await api.raw(`/v1/topics/bench/messages?limit=${limits.pageSize}${after}`)).text),
    );
    const last = topic.items.at(-1);
    after = last === undefined ? '' : `&after=${encodeURIComponent(encodeCursor(last))}`;
    const sync = await api.raw(`/v1/sync?limit=${limits.pageSize}${since}`);
    since = `&since=${syncResponseSchema.parse(JSON.parse(sync.text)).token}`;
  }
}
