/** The bytes that stay on a node for each message that was published alone, and whose body is gone. */
import { NatsServer } from '../../fixtures/servers/nats-server.ts';
import { RunningCluster, type Setting } from './running-cluster.ts';

/** Messages before the measurement, so that it does not include the first pages of each table. */
const warmUpMessages = 1_024;

export function leftAfterExpiry(setting: Setting, count: number, bodyBytes: number): Promise<number> {
  const options = { GRAPEVINE_NODE__RETENTION: [{ topics: '*', maxAgeSeconds: 2 }] };
  return growthPerMessage({ ...setting, options }, count, bodyBytes);
}

export async function leftAfterArchiving(setting: Setting, count: number, bodyBytes: number): Promise<number> {
  await using nats = await NatsServer.start();
  const options = {
    GRAPEVINE_ARCHIVE__SERVERS: [nats.address],
    GRAPEVINE_ARCHIVE__REMOVE_AFTER_SECONDS: 1,
  };
  return await growthPerMessage({ ...setting, options }, count, bodyBytes);
}

async function growthPerMessage(setting: Setting, count: number, bodyBytes: number): Promise<number> {
  await using running = await RunningCluster.start(setting);
  const bytesAfter = async (messages: number): Promise<number> => {
    for (let i = 0; i < messages; i++) await running.client.publish('events', 'x'.repeat(bodyBytes));
    return await running.settledBytes();
  };
  const before = await bytesAfter(warmUpMessages);
  return ((await bytesAfter(count)) - before) / count;
}
