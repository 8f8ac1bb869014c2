/** The first screen of an app: topics, each with its last message and the number of unread messages. */
import { z } from 'zod';
import { boundedList } from '../input/bounded-list.ts';
import { tokenSchema } from '../input/identifiers.ts';
import { limits } from '../limits.ts';
import { messageSchema } from './message.ts';
import { examinedCountSchema } from './message-count.ts';
import { selectionLimits } from './selection.ts';
import { topicNameSchema } from './topic-name.ts';

export const overviewRequestSchema = z.strictObject({
  /** Names and patterns. These texts are not sent in a URL, so only their number is limited. */
  topics: boundedList(z.string(), 1, selectionLimits.topics),
  /** The token up to which the caller has read a topic. In other topics, the caller has read nothing. */
  positions: boundedList(
    z.strictObject({ topic: topicNameSchema, since: tokenSchema.optional() }),
    0,
    limits.unreadTopics,
  ),
});

const itemSchema = z.object({
  topic: z.string(),
  /** Absent if the message was erased while the node read it, or could not be read. */
  last: messageSchema.optional(),
  unread: examinedCountSchema,
  /** Why the node could not read the last message or count the unread messages. */
  lacks: z.enum(['archived', 'damaged']).optional(),
});

export const overviewResponseSchema = z.object({
  items: z.array(itemSchema),
  next: z.string().nullable(),
  /** The moment that the response shows: no later message is shown as `last`, or is counted. */
  token: tokenSchema,
});
