import type { Grapevine, GrapevineError, Message } from '../connect.ts';
import { unknownDocumentCodes } from '../documents.ts';

/**
 * Erases a message with all its versions, or throws and changes nothing. With `endsKey`, it then ends the key if the
 * client may, for followers of the state that do not follow erasures.
 */
export async function removeMessage(client: Grapevine, { id, topic, key }: Message, endsKey: boolean): Promise<void> {
  if (key === undefined) return void (await client.erase(id));
  try {
    await client.erase(id, { allVersions: true });
  } catch (error) {
    // A new BFF passes on that a node of release 0.3.0 does not know the option.
    if (![...unknownDocumentCodes, 'INVALID_ARGUMENT'].includes((error as GrapevineError).code)) throw error;
    await eraseOneByOne(client, id, topic, key);
  }
  if (endsKey) await client.publish(topic, '', { key }).catch(() => undefined);
}

/**
 * Erases the versions of a message one by one, for servers before 0.4.0. The first erasure shows whether the client may
 * erase; an erasure by the author includes earlier versions.
 */
async function eraseOneByOne(client: Grapevine, id: string, topic: string, key: string): Promise<void> {
  await client.erase(id);
  for (let before: string | undefined; ; ) {
    const page = await client.messages(topic, { last: 100, before, filter: { key } });
    for (const version of page.messages) if (!version.endsKey) await client.erase(version.id);
    if (!page.hasPreviousPage) return;
    before = page.startCursor;
  }
}
