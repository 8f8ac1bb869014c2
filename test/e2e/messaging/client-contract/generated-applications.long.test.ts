/** However an application of Apollo Client is built, its view comes to equal a fresh read. `SEED` chooses others. */
import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { Relay } from '../../../fixtures/relay.ts';
import { until } from '../../../fixtures/until.ts';
import { startHooksCluster } from '../react-hooks/hooks-cluster.ts';
import { designsOf, startApplication } from './generated-application.ts';

async function visit(cluster, design) {
  await using resources = new AsyncDisposableStack();
  const relay = resources.use(await Relay.start(cluster.gateway));
  const directory = crypto.randomUUID();
  const token = await cluster.token(directory);
  // Queries are not cut, because an application with its own HTTP link has to repeat them itself.
  const access = { url: cluster.gateway, socketUrl: `http://${relay.address}`, getToken: async () => token };
  const application = resources.adopt(await startApplication(design, access), (one) => one.close());
  const topic = `${directory}/room`;
  const faults = [];
  let shown: string[] | undefined;
  let published = 0;

  const publish = () => cluster.operator.publish(topic, `${++published}`);
  const show = (bodies) => {
    shown = bodies;
    // Without ids, only the next page can remove a repeated message.
    if (design.fields !== 'no ids' && new Set(bodies).size < bodies.length) faults.push(`showed ${bodies}`);
  };
  const open = () => {
    shown = undefined;
    return resources.adopt(
      application.follow(directory, show, (error) => faults.push(error.message)),
      (leave) => leave(),
    );
  };
  const compare = async (step) => {
    const { messages } = await cluster.operator.messages(topic, { last: 50 });
    const fresh = messages.map(({ body }) => body).join();
    await until(step, () => faults.length > 0 || shown?.join() === fresh).catch(() => undefined);
    assert.equal([...faults, shown].join('; '), fresh, `${step}: ${[...faults, shown].join('; ')} instead of ${fresh}`);
  };

  if (design.room === 'a used room') await publish();
  const leave = open();
  await compare('the first page');
  await publish();
  await compare('the first event');
  const [{ id }] = [await publish(), await publish()];
  await compare('two events');
  leave();
  await publish();
  open();
  await publish();
  await compare('the return');
  await cluster.operator.erase(id);
  await compare('an erasure');
  relay.cut();
  await publish();
  await compare('a lost connection');
}

test('the view of each generated application equals a fresh read', { concurrency: true }, async (t) => {
  await using resources = new AsyncDisposableStack();
  const cluster = await startHooksCluster(resources);
  const designs = designsOf(Number(process.env.SEED ?? 0));
  const visits = designs.map((design) => t.test(Object.values(design).join(', '), () => visit(cluster, design)));
  await Promise.all(visits);
});
