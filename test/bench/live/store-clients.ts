/** How a socket.io server uses its store. It delivers from the store, as it must if there are several such servers. */
import { jetstream } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { createClient } from '@redis/client';

/** The name of the stream, and the subject on which NATS repeats what it has stored. */
export const stream = { name: 'chat', stored: 'chat-stored' };

/** Resolves when the store has confirmed the message. */
export type Store = (message: string) => Promise<unknown>;

export function connectToStore(url: string, onStored: (message: string) => void): Promise<Store> {
  return url.startsWith('nats:') ? connectToNats(url, onStored) : connectToRedis(url, onStored);
}

async function connectToNats(url: string, onStored: (message: string) => void): Promise<Store> {
  const connection = await connect({ servers: url });
  connection.subscribe(stream.stored, { callback: (_error, message) => onStored(message.string()) });
  await connection.flush();
  const client = jetstream(connection);
  return (message) => client.publish(stream.name, message);
}

async function connectToRedis(url: string, onStored: (message: string) => void): Promise<Store> {
  const [writer, reader] = await Promise.all([createClient({ url }).connect(), createClient({ url }).connect()]);
  const follow = async (): Promise<never> => {
    for (let id = '0'; ;) {
      const read = await reader.xRead({ key: stream.name, id }, { BLOCK: 0 });
      for (const entry of read?.[0]?.messages ?? []) {
        id = entry.id;
        onStored(entry.message.json);
      }
    }
  };
  void follow();
  return (json) => writer.xAdd(stream.name, '*', { json });
}
