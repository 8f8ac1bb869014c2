import { z } from 'zod';
import { cellName, file, hostPattern, intBetween } from '../fields.ts';
import { upstream } from './upstream-schema.ts';

/**
 * The most cells of a gateway. Each cell costs every worker the health checks of its BFFs, and a long poll for its
 * revocations.
 */
const maxCells = 32;
/** Values of the claim that one cell can list, such as the ids of its tenants. */
const maxClaimValues = 10_000;

const cell = z.strictObject({
  upstreams: z
    .object({
      web: upstream.describe('Its web BFF.'),
      mobile: upstream.describe('Its mobile BFF.'),
      service: upstream.optional().describe('Its BFF for services.'),
    })
    .catchall(upstream)
    .describe('Its BFFs, and services of your own that differ by cell. Same format as `gateway.upstreams`.'),
  edgeKeyFile: file.describe('The `secrets.edgeKeyFile` of its BFFs. No other cell may have these passphrases.'),
  hosts: z
    .array(hostPattern)
    .max(64)
    .default([])
    .describe('Host names that serve only this cell. On other names, the credentials choose the cell.'),
  claimValues: z
    .array(z.string().min(1).max(256).normalize('NFC'))
    .max(maxClaimValues)
    .default([])
    .describe('Values of `gateway.cellClaim` that stand for this cell, in addition to its name: its tenants.'),
  issuers: z
    .array(z.string())
    .max(32)
    .default([])
    .describe('Names under `gateway.auth.issuers` whose tokens all belong to this cell, whatever they claim.'),
  default: z.boolean().default(false).describe('Whether credentials that name no cell belong to this one.'),
  maxInFlight: intBetween(1, 1_000_000)
    .optional()
    .describe(
      'Maximum concurrent requests for this cell in each process, without streams. Default with several cells: half of `gateway.load.maxInFlight`. Higher: if the cell hangs, it leaves less room for the others.',
    ),
});
export type CellConfig = z.output<typeof cell>;

/** The options of the gateway for cells. */
export const cellOptions = {
  cells: z
    .record(cellName, cell)
    .refine((byName) => Object.keys(byName).length <= maxCells, `expected at most ${maxCells} cells`)
    .default({})
    .describe('Separate clusters behind this gateway, by name. Their BFFs replace those in `gateway.upstreams`.'),
  cellClaim: z
    .string()
    .min(1)
    .max(256)
    .default('cell')
    .describe('The claim that says to which cell a token belongs. Use dots for nested members.'),
};
