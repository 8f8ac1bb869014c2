/** A worker that a test starts and kills: `node main.ts GROUP`, with `GATEWAY` and `TOKEN` in its environment. */
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { connect, JobRejected } from '@grapevine/client/connect.ts';

const [group = ''] = process.argv.slice(2);
const { GATEWAY: url = '', TOKEN: token = '' } = process.env;

await connect({ url, token })
  .queue(group)
  .work<{ readonly number: number; readonly isBad: boolean }>(
    async ({ body: { number, isBad }, fencingToken, progress }) => {
      await progress(0.5);
      await delay(Math.random() * 200);
      if (isBad) throw new JobRejected(`job ${number} is bad`);
      // Each run of a job returns something else.
      return { number, run: String(fencingToken) };
    },
    { concurrency: 50, onLeaseLost: () => undefined },
  );
