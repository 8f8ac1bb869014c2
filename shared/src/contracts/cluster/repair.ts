/** The schemas of the operation `repair`. */
import { z } from 'zod';
import { expected } from '../input/expected.ts';
import { hashSchema, originSchema } from '../input/identifiers.ts';

const sizeSchema = z.int().min(0);

export const nodeNameSchema = z.string(expected('a node name')).regex(/^[a-z0-9-]{1,63}$/, expected('a node name'));

export const repairRequestSchema = z
  .strictObject({
    /** Repairs only this origin's log; all logs if absent. */
    origin: originSchema.optional(),
    /** Name of the member to fetch intact replicas from; any member if absent. */
    from: nodeNameSchema.optional(),
    /**
     * Resolves forks between this node and the member with this name. Each forked log is replaced by that member's
     * history, and this node's own history is saved to a directory. Other logs do not change.
     */
    adopt: nodeNameSchema.optional(),
    /** Reports what the repair would do, without changing anything. */
    dryRun: z.boolean().default(false),
  })
  .refine(({ from, adopt }) => from === undefined || adopt === undefined, {
    path: ['from'],
    message: 'expected either from or adopt, found both; adopt already names the member to fetch from',
  });
export type RepairRequest = z.infer<typeof repairRequestSchema>;
export type RepairRequestInput = z.input<typeof repairRequestSchema>;

/** Longest response time in milliseconds: shorter than the timeouts of the gateway and the BFFs. */
export const repairResponseMs = 8_000;
/** Corrupted ranges that the response lists for each origin. The counts include all corrupted ranges. */
export const maxRangesListed = 16;

/**
 * - `sound`: nothing was corrupted.
 * - `mended`: all corruption was repaired.
 * - `damaged`: some corruption remains.
 * - `unfinished`: no corruption remains so far, but not everything has been checked.
 * - `forked`: another signed history of this log exists. Nothing was changed, because an operator must decide which
 *   history stays.
 * - `adopted`: an operator decided, and the other history has replaced this node's history.
 */
const repairStateSchema = z.enum(['sound', 'mended', 'damaged', 'forked', 'adopted', 'unfinished']);

/** Entries from `firstSeq` up to, not including, `endSeq`. */
const corruptedRangeSchema = z.object({
  firstSeq: sizeSchema,
  endSeq: sizeSchema,
  /** What is corrupted. */
  damage: z.string(),
  /** Why the range is not repaired, or what a repair would do after a dry run. */
  why: z.string(),
});

/** Where two histories of a log differ. `GET /v1/forks` returns the complete evidence. */
const repairForkSchema = z.object({
  /** The first entry that differs. */
  seq: sizeSchema,
  /** The id of that entry at this node, and at `peer`. */
  own: hashSchema,
  other: hashSchema,
  peer: z.string(),
});

/** Messages that the response lists from a replaced history; the directory contains all its messages. */
export const maxMessagesListed = 16;

/** What a node has written again in its own log, because only the replaced history had these records. */
const rewrittenSchema = z.object({
  revocations: sizeSchema,
  /** The number of erased messages. */
  erasures: sizeSchema,
});
export type RewrittenRecords = z.infer<typeof rewrittenSchema>;

/** A replaced history of this node, and the directory that it was saved to. */
const setAsideSchema = z.object({
  /** Name of the member whose history replaced this node's history. */
  peer: z.string(),
  /** Path within the node's data directory. */
  folder: z.string(),
  /** Entries that are missing in the other history: from `firstSeq` up to, not including, `endSeq`. */
  firstSeq: sizeSchema,
  endSeq: sizeSchema,
  /** The first of these entries, without the entries that retention has erased. */
  messages: z
    .array(z.object({ seq: sizeSchema, id: hashSchema, topic: z.string(), author: z.string() }))
    .max(maxMessagesListed),
  rewritten: rewrittenSchema,
});
export type SetAsideReport = z.infer<typeof setAsideSchema>;

const originRepairSchema = z.object({
  origin: originSchema,
  state: repairStateSchema,
  size: sizeSchema,
  /** Entries that have been checked so far, of `size`. */
  checked: sizeSchema,
  /** Ranges that were in quarantine or were found corrupted, and how many of them are repaired. */
  damaged: sizeSchema,
  mended: sizeSchema,
  /** Corrupted tree nodes that were recomputed from the entries, or would be after a dry run. */
  treeNodes: sizeSchema,
  /** The first ranges that remain corrupted. */
  left: z.array(corruptedRangeSchema).max(maxRangesListed),
  fork: repairForkSchema.nullable(),
  setAside: setAsideSchema.nullable(),
});
export type OriginRepair = z.infer<typeof originRepairSchema>;

export const repairReportSchema = z.object({
  node: z.string(),
  dryRun: z.boolean(),
  /** Whether everything has been checked. If not, a repair continues in the background; a dry run stops. */
  complete: z.boolean(),
  /** Corrupted indexes that were repaired, or would be after a dry run. */
  indexes: sizeSchema,
  origins: z.array(originRepairSchema),
});
export type RepairReport = z.infer<typeof repairReportSchema>;
