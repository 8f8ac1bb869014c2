/** What the process that compacts a database reports to `grapevine compact`. */
import { z } from 'zod';

/** Sizes of the database's file. They are equal if the file was kept because its copy was no smaller. */
export const compactionResultSchema = z.object({ beforeBytes: z.int(), afterBytes: z.int() });
export type CompactionResult = z.infer<typeof compactionResultSchema>;
