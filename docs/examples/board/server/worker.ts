/** Sells the seats. The bookings of one seat run one after the other, whoever has added them. */
import { DatabaseSync } from 'node:sqlite';
import { connect, JobRejected } from 'grapevine/client';
import { type Sale, seatCents, seats } from '../model.ts';
import { gatewayUrl, signToken } from './access.ts';
import { charge, refund } from './bank.ts';

const database = new DatabaseSync(process.env.BOARD_DATABASE ?? ':memory:');
database.exec('CREATE TABLE IF NOT EXISTS sales (seat TEXT PRIMARY KEY, buyer TEXT NOT NULL)');

function saleOf(seat: string): Sale | undefined {
  return database.prepare('SELECT buyer FROM sales WHERE seat = ?').get(seat) as Sale | undefined;
}

/** A job can run twice, and a second run finds the sale or the charge of the first. */
async function sell(seat: string, buyer: string): Promise<Sale> {
  const payment = `${seat} ${buyer}`;
  if (saleOf(seat) === undefined) {
    await charge(payment);
    database.prepare('INSERT OR IGNORE INTO sales VALUES (?, ?)').run(seat, buyer);
  }
  const sale = saleOf(seat) as Sale;
  // When a node fails, the next booking of a seat can start before the worker has learnt that this one is lost.
  if (sale.buyer !== buyer) await refund(payment);
  return sale;
}

const grapevine = connect({ url: gatewayUrl(), token: () => signToken('box office', 'worker') });
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => grapevine.close());

const bookings = grapevine.queue('bookings');
await bookings.define({ orderAcrossAuthors: true });
await bookings.work(
  async ({ key: seat = '', author, body }) => {
    if (!seats.includes(seat)) throw new JobRejected('There is no such seat.');
    if (body.cents !== seatCents) throw new JobRejected('The price has changed.');
    const sale = await sell(seat, author);
    await grapevine.publish('sales', sale, { key: seat, idempotencyKey: seat, acks: 2 });
    return sale;
  },
  { concurrency: 10 },
);
