/** Programs that only have to compile. A line after the comment `// wrong` must have an error, and no other line. */

const start = `
import { connect } from 'grapevine/client';
import type { Job, JobHandle, JobStatus, Page, PageOptions, Publication, Queue } from 'grapevine/client';
import { useJob, useMessages, useTopicState } from 'grapevine/react';
interface Order { readonly crates: number; readonly size?: 'small' | 'large' }
type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
/** \`typeOf(1).is<number>(true)\` compiles only for exactly this type. */
declare function typeOf<Found>(value: Found): { is<Expected>(same: Same<Found, Expected>): void };
declare const text: string;
declare const isNewest: boolean;
const client = connect({ url: 'https://grapevine.example.org', token: 'token' });
`;

/** What compiled with release 0.3.0, for names without a declaration. */
const undeclared = `
await client.publish('other', { any: 'thing' });
await client.publish(text, 4);
await client.outbox().publish(text, new Blob([]));
await client.publishAll([{ topic: 'other', body: 1 }, { topic: text, body: 'two', key: 'k' }]);
await client.publishAll([1, 2].map((body) => ({ topic: text, body })));
declare const publications: readonly Publication[];
await client.publishAll(publications);
await client.publishAll([...publications, { topic: 'other', body: 1 }]);
await client.publishAll([]);
for await (const { body } of client.subscribe('other')) typeOf(body).is<unknown>(true);
for await (const { body } of client.subscribe<Order>('x')) typeOf(body).is<Order>(true);
for await (const { body } of client.subscribe<string>([text, 'x'])) typeOf(body).is<string>(true);
typeOf(await client.messages<Order>('x', { last: 1 })).is<Page<Order>>(true);
export const inferred: Page<Order> = await client.messages('other');
export const read = <Body>(topic: string): Promise<Page<Body>> => client.messages<Body>(topic);
export const page = <Options extends PageOptions>(options: Options) => client.messages('other', options);
declare const options: PageOptions;
await client.messages('other', options);
await client.messages('other', { first: isNewest ? undefined : 5, last: isNewest ? 5 : undefined });
await client.messages('other', isNewest ? { last: 5 } : { first: 5 });
await client.messages('other', JSON.parse(text));
await client.messages('other', { after: inferred.endCursor, before: inferred.startCursor });
// wrong
await client.messages('other', { first: 5, last: 5 });
// wrong
await client.messages('other', { frist: 5 });
// wrong
await client.messages('other', { first: '5' });
typeOf((await client.state<Order>('x')).messages.get('k')?.body).is<Order | undefined>(true);
const queue: Queue = client.queue('other');
await queue.work<Order>(({ body, progress }) => progress(body.crates));
await queue.work(async (job: Job<Order>) => job.body.crates);
typeOf(await (await queue.add<number>({})).result()).is<number>(true);
export const handle: JobHandle<number, string> = await queue.add('anything');
const status = await handle.status();
if (status.state === 'done') typeOf(status.result).is<number>(true);
else typeOf(status.result).is<number | undefined>(true);
export interface Row extends JobStatus<number> { readonly id: string }
export const row: Row = { ...status, id: text };
typeOf(useMessages<Order>('x').messages[0]?.body).is<Order | undefined>(true);
typeOf(useTopicState<Order>('x').state?.get('k')?.body).is<Order | undefined>(true);
typeOf(useJob<number>('x', text).status?.result).is<number | undefined>(true);
`;

export const untypedProgram = `${start}${undeclared}
export const send = <Name extends string>(topic: Name, body: unknown) => client.publish(topic, body);
export const add = <Name extends string>(group: Name, body: unknown) => client.queue(group).add(body);
`;

export const typedProgram = `${start}
declare module 'grapevine/client' {
  interface TopicTypes {
    orders: Order;
    'rooms/*': string;
    'rooms/index': readonly string[];
    'rooms/polls/*': { readonly votes: number };
    avatars: Blob | Uint8Array;
  }
  interface QueueTypes {
    invoices: { body: Order; result: string; progress: number };
    'mail-*': { body: { readonly to: string } };
    orders: { result: boolean };
  }
}
${undeclared}
await client.publish('orders', { crates: 4, size: 'small' });
await client.publish('orders', '', { key: 'ended' });
await client.publish(\`rooms/\${text}\`, 'Hello');
await client.publish('rooms/index', ['lobby']);
await client.publish('rooms/polls/1', { votes: 1 });
await client.publish('avatars', new Blob([]));
const board = useTopicState(text ? 'orders' : undefined, { initial: (await client.state('orders')).snapshot() });
typeOf(board.state?.get('k')?.body).is<Order | undefined>(true);
typeOf(useMessages('rooms/a', { initial: await client.messages('rooms/a') }).messages[0]?.body).is<string | undefined>(true);
typeOf(useJob('invoices', text).status?.progress).is<number | undefined>(true);
await board.set('k', { crates: 4 });
// wrong
await board.set('k', { crates: '4' });
// wrong
await useMessages('rooms/a').send(4);
// wrong
await client.publish('orders', { crates: '4' });
// wrong
await client.publish('orders', { crates: 4, colour: 'red' });
// wrong
await client.publish(\`rooms/\${text}\`, 4);
// wrong
await client.publish('rooms/polls/1', 'Hello');
// wrong
await client.publish('invoices', 'Hello');
await client.publishIf('orders', { crates: 4 }, { key: 'k', newest: null });
await client.update('orders', 'k', (old) => ({ crates: (old?.body.crates ?? 0) + 1 }));
await client.update('orders', 'k', async (old) => old?.body ?? '');
await client.update<number>('other', 'k', (old) => (old?.body ?? 0) + 1);
await board.update('k', (old) => ({ ...old?.body, crates: 4 }));
// wrong
await client.publishIf('orders', { crates: 4 }, { key: 'k' });
// wrong
await client.publishIf('orders', 4, { key: 'k', newest: text });
// wrong
await client.update('orders', 'k', (old) => old?.body.crates ?? 0);
// wrong
await client.update<number>('other', 'k', () => 'text');
// wrong
await board.update('k', (old) => old?.body);
await client.outbox().publish('orders', { crates: 4 });
// wrong
await client.outbox().publish('orders', 4);
await client.publishAll([{ topic: 'orders', body: { crates: 4 } }, { topic: 'rooms/a', body: 'Hello', key: 'k' }]);
await client.publishAll([1, 2].map((crates) => ({ topic: 'orders', body: { crates } })));
// wrong
await client.publishAll([{ topic: 'orders', body: 'Hello' }, { topic: 'rooms/a', body: 'Hello' }]);
// wrong
await client.publishAll([1, 2].map((body) => ({ topic: 'orders' as const, body })));

for await (const { body } of client.subscribe('orders')) typeOf(body).is<Order>(true);
for await (const { body } of client.subscribe(['orders', 'rooms/a'])) typeOf(body).is<Order | string>(true);
for await (const { body } of client.subscribe(['orders', 'other'])) typeOf(body).is<unknown>(true);
for await (const { body } of client.subscribe('avatars')) typeOf(body).is<string>(true);
for await (const { body } of client.subscribe('rooms/*')) {
  typeOf(body).is<string | readonly string[] | { readonly votes: number }>(true);
}
for await (const { body } of client.subscribe('*')) typeOf(body).is<unknown>(true);
typeOf(await client.messages(\`rooms/\${text}\`, { last: 5 })).is<Page<string>>(true);
// wrong
export const texts: Page<string> = await client.messages('orders');
for await (const { body } of (await client.state('orders')).changes()) typeOf(body).is<Order>(true);

const invoices = client.queue('invoices');
typeOf(await invoices.add({ crates: 4 })).is<JobHandle<string, number>>(true);
typeOf(invoices.job(text)).is<JobHandle<string, number>>(true);
typeOf(await invoices.redrive(text)).is<JobHandle<string, number>>(true);
export const anyQueue: Queue = invoices;
declare function log(job: Job): void;
await invoices.work(async (job) => (log(job), await job.progress(job.body.crates), 'paid'));
await client.queue('mail-eu').work(({ body }) => void typeOf(body.to).is<string>(true));
await client.queue('orders').work(({ body }) => body.crates > 0);
// wrong
await invoices.add({ boxes: 4 });
// wrong
await invoices.add<number>({ crates: 4 });
// wrong
await invoices.work(async () => 4);
// wrong
await invoices.work(async () => {});
// wrong
await invoices.work((job: Job<string>) => job.body);
// wrong
await invoices.work((job) => job.progress('half').then(() => 'paid'));

const room = useMessages(isNewest ? \`rooms/\${text}\` : undefined);
typeOf(room.messages[0]?.body).is<string | undefined>(true);
await room.send('Hello');
// wrong
await room.send(4);
const orders = useTopicState('orders');
typeOf(orders.state?.get('k')?.body).is<Order | undefined>(true);
// wrong
await orders.set('k', { boxes: 4 });
const invoice = useJob('invoices', text).status;
if (invoice?.state === 'done') typeOf(invoice.result).is<string>(true);
typeOf(invoice?.progress).is<number | undefined>(true);
`;
