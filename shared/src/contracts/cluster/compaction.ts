/** What the process that compacts a database reports to `grapevine compact`. */
import { z } from 'zod';

const progressSchema = z.object({ step: z.enum(['copying', 'comparing']), done: z.int(), records: z.int() });
export type CompactionProgress = z.infer<typeof progressSchema>;

/** Sizes of the database's file. They are equal if the file was kept because its copy was no smaller. */
const resultSchema = z.object({ beforeBytes: z.int(), afterBytes: z.int() });
export type CompactionResult = z.infer<typeof resultSchema>;

export const compactionLineSchema = z.union([progressSchema, resultSchema]);
