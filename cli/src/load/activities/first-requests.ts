import { setTimeout as delay } from 'node:timers/promises';
import { Pool } from 'undici';
import { CommandError } from '../../command-error.ts';
import type { Exchange } from '../generator/exchange.ts';
import { poolOptions, send } from '../generator/send.ts';

/** Enough to prepare thousands of topics in seconds. */
const connections = 8;
/** A limit per second does not refuse a request this often in a row. Only a limit with a longer period does. */
const maxAttempts = 20;
const pauseMs = 1_000;

/**
 * Sends the first publish of each topic, and waits for rate limits. Throws when the target rejects a publish: a run
 * against that target would only count errors.
 */
export async function sendFirst(url: string, publishes: ReadonlyMap<string, Exchange>): Promise<void> {
  const pool = new Pool(url, poolOptions(connections));
  const waiting = publishes.entries();
  const sendRest = async (): Promise<void> => {
    for (const [topic, exchange] of waiting) await sendOne(pool, topic, exchange);
  };
  try {
    await Promise.all(Array.from({ length: connections }, sendRest));
  } finally {
    await pool.destroy();
  }
}

async function sendOne(pool: Pool, topic: string, exchange: Exchange): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const { failure, detail } = await send(pool, exchange);
    if (failure === undefined) return;
    if (failure !== 'RATE_LIMITED' || attempt === maxAttempts) {
      const remedy =
        failure === 'FORBIDDEN'
          ? ' Every token needs messages:read, and messages:post or messages:write, for all topics of the run; --profile chooses others.'
          : '';
      throw new CommandError(`cannot publish to ${topic}: ${failure}${detail ? `: ${detail}` : '.'}${remedy}`);
    }
    await delay(pauseMs);
  }
}
