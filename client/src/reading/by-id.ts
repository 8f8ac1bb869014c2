import { documents } from '../documents.ts';
import { type Message, type MessageData, messageFrom } from '../message.ts';
import { opened } from '../sealing.ts';
import type { Api, CallOptions } from '../transport/api.ts';
import { requiring, tokenOfPlace } from './consistency.ts';

interface PlacedMessageData extends MessageData {
  readonly origin: string;
  readonly seq: number;
}

/**
 * Reads a message at a node that has everything that `required` covers, and makes later reads of this client include
 * it.
 */
export async function readMessage<Body>(
  api: Api,
  id: string,
  required: string | undefined,
  options: CallOptions,
): Promise<Message<Body> | undefined> {
  type Data = { readonly message: PlacedMessageData | null };
  const { message } = await api.graphql<Data>(documents.placedMessage, { id }, options, requiring(required));
  if (message === null) return undefined;
  api.coverage.add(tokenOfPlace(message.origin, message.seq));
  return (await opened(api, [messageFrom<Body>(message)]))[0];
}
