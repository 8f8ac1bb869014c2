import type { OperationName } from '@grapevine/shared/contracts/operations.ts';
import type { Row } from '../row.ts';
import { clusterRows } from './cluster.ts';
import { groupRows } from './groups.ts';
import { jobRows } from './jobs.ts';
import { presenceRows } from './presence.ts';
import { readingRows } from './reading.ts';
import { schemaRows } from './schemas.ts';
import { writingRows } from './writing.ts';

// Rows that list topics or groups come before those that make hundreds of them, so that one page is enough.
export const queueRows: readonly Row[] = [...groupRows, ...jobRows];
export const otherRows: readonly Row[] = [
  ...readingRows,
  ...presenceRows,
  ...schemaRows,
  ...clusterRows,
  ...writingRows,
];
export const rows: readonly Row[] = [...otherRows, ...queueRows];

/** The operations that no API offers to callers, each with the processes that call it in their own name. */
export const internalOperations: Partial<Record<OperationName, string>> = {
  changes: 'BFFs, for their caches',
  followRevocations: 'gateways, through a BFF',
  vote: 'nodes',
  subtree: 'nodes',
  pruningState: 'nodes',
  holdings: 'nodes',
  segments: 'nodes',
};
