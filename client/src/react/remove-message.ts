import type { Grapevine, Message } from '../connect.ts';

/**
 * Erases a message with all its versions, or throws and changes nothing. With `endsKey`, it then deletes the key if the
 * client may, for followers of the state that do not follow erasures.
 */
export async function removeMessage(client: Grapevine, { id, topic, key }: Message, endsKey: boolean): Promise<void> {
  if (key === undefined) return void (await client.erase(id));
  await client.erase(id, { allVersions: true });
  if (endsKey) await client.publish(topic, '', { key }).catch(() => undefined);
}
