import type { ParityCheck } from './parity-database.ts';

/**
 * For a store whose test writes to the database itself. Corruption then looks like corruption from before an upgrade.
 */
export const noParity: ParityCheck = {
  check: () => [],
  countStripes: () => 0,
  onCorruption: () => {},
  checkSegmentOrder: () => 'sorted',
};
