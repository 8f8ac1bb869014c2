import { watermarksHeader } from './headers.ts';
import type { OperationName } from './operations.ts';

/**
 * How calls allow for nodes of the previous release, 0.2.0. Remove an entry and its uses when that release no longer runs beside this one.
 * Members that only newer nodes send need no entry: their schemas have defaults.
 */
export const previousRelease = {
  /** Sent with every call. While any BFF calls such a node without this header, the node leaves the watermarks out of all cursors. */
  requiredHeaders: { [watermarksHeader]: '' },
  /** Owners respond to these with `NOT_FOUND`, which counts as success. Without `abandon`, lost jobs return when their leases end. */
  unknownOperations: new Set<OperationName>(['abandon']),
};
