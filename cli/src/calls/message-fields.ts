import { messageFields } from '@grapevine/client/message.ts';
import { z } from 'zod';

/** The GraphQL selection of the messages that commands print: what the library reads, and the message's place. */
export const printedFields = `${messageFields} origin seq`;

/** Checks the fields that are printed as text. `--json` prints the others too. */
export const printedMessageSchema = z.looseObject({
  author: z.string(),
  createdAt: z.string(),
  key: z.string().nullable(),
  body: z.string(),
});
