import { type Message, type MessageData, messageFrom } from '../message.ts';
import { opened } from '../sealing.ts';
import type { Api } from '../transport/api.ts';
import { tokenOfEntry } from './consistency.ts';

interface PlacedMessageData extends MessageData {
  readonly origin: string;
  readonly seq: number;
}

/** The response to `documents.placedMessage`. */
export interface FoundMessage {
  readonly message: PlacedMessageData | null;
}

/** Returns the message of a response, and makes later reads of this client include it. */
export async function messageIn<Body>(api: Api, { message }: FoundMessage): Promise<Message<Body> | undefined> {
  if (message === null) return undefined;
  api.coverage.add(tokenOfEntry(message.origin, message.seq));
  return (await opened(api, [messageFrom<Body>(message)]))[0];
}
