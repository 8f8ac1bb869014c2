/**
 * A worker that a test starts and kills: `node main.ts URL TOKEN GROUP`. Prints `run PLACE` when it starts a job and
 * `settled PLACE` when the server has confirmed its settlement, each after the time in milliseconds.
 */
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@grapevine/client/connect.ts';

const [url = '', token = '', group = ''] = process.argv.slice(2);

function report(what: string, receipt: string): void {
  const place = receipt.split('.').slice(0, 2).join('.');
  process.stdout.write(`${performance.timeOrigin + performance.now()} ${what} ${place}\n`);
}

/** Reads what the library sends and receives, as a proxy could. */
const observed: typeof fetch = async (input, init) => {
  const response = await fetch(input, init);
  if (!response.ok) return response;
  const body = await response.clone().json();
  if (String(input).endsWith('/Lease')) for (const job of body.jobs) report('run', job.receipt);
  if (String(input).endsWith('/Settle')) {
    const { settlements } = JSON.parse(String(init?.body));
    for (const [i, result] of body.results.entries()) {
      if (result === 'SETTLEMENT_RESULT_SETTLED') report('settled', settlements[i].receipt);
    }
  }
  return response;
};

const stop = new AbortController();
process.once('SIGTERM', () => stop.abort());
const grapevine = connect({ url, token, fetch: observed });
// Long enough that a killed process has jobs in progress.
await grapevine.queue(group).work(() => delay(50), { concurrency: 4, signal: stop.signal });
