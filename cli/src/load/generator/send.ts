import type { Dispatcher, Pool } from 'undici';
import { type Exchange, type ExchangeOutcome, errorIn, judged, responseTimeoutMs } from './exchange.ts';

export function poolOptions(connections: number): Pool.Options {
  return { connections, headersTimeout: responseTimeoutMs, bodyTimeout: responseTimeoutMs };
}

/** Sends a request and judges its response. Never rejects. `detail` is absent if no response came. */
export async function send(pool: Dispatcher, exchange: Exchange): Promise<Pick<ExchangeOutcome, 'failure' | 'detail'>> {
  const { method, path, headers, body = null } = exchange;
  try {
    const { statusCode, body: stream } = await pool.request({ method, path, headers, body });
    const text = await stream.text();
    const failure = judged(exchange, statusCode, text);
    return failure === undefined ? { failure } : { failure, detail: errorIn(statusCode, text).detail };
  } catch (error) {
    return { failure: (error as NodeJS.ErrnoException).code ?? 'NO_ANSWER' };
  }
}
