import { z } from 'zod';

const topicSchemaSchema = z.object({
  pattern: z.string(),
  version: z.number(),
  author: z.string(),
  createdAt: z.string(),
  schema: z.unknown(),
});

export const schemasSchema = z.object({ messageSchemas: z.array(topicSchemaSchema) });
export const schemasQuery = 'query Schemas { messageSchemas { pattern version author createdAt schema } }';
