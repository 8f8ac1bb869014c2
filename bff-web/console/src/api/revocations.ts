import { z } from 'zod';

const revocationSchema = z.object({
  kind: z.enum(['PRINCIPAL', 'TOKEN', 'SESSION']),
  id: z.string(),
  expiresAt: z.string(),
  author: z.string(),
  createdAt: z.string(),
});
export type Revocation = z.infer<typeof revocationSchema>;

export const revocationsSchema = z.object({
  revocations: z.object({ items: z.array(revocationSchema), total: z.number() }),
});
