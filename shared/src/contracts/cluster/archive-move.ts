import { z } from 'zod';

/** What the program that moves an archive tells the command line at its end. */
export const moveReportSchema = z.object({
  /** Objects in NATS, including deleted objects. */
  objects: z.int(),
  copied: z.int(),
  /** Objects that S3 already had. */
  unchanged: z.int(),
  problems: z.array(z.string()),
});
export type MoveReport = z.infer<typeof moveReportSchema>;
