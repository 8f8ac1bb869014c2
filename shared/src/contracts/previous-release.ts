import { newCodesHeader, watermarksHeader } from './headers.ts';
import type { OperationName } from './operations.ts';

/**
 * How processes of release 0.2.0 differ, so that they can run beside ours. Remove an entry and its uses once the
 * previous release no longer needs it. Members that only newer nodes send need no entry: their schemas have defaults.
 * Stored data does not belong here: that of every release opens for ever.
 */
export const previousRelease = {
  /** Its nodes greet an unknown address in this protocol version, whose messages are the same as those of version 3. */
  greetingVersion: 1,
  /**
   * Its identity headers can end with a second member `scp` that has only some of the scopes. Scopes contain no
   * brackets.
   */
  repeatedScopes: /,"scp":\[[^\]]*\]\}$/,
  /** It fails with status 500 on an identity header that shows it any other scope. */
  scopes: /^(?:messages:(?:read|write|erase)|queues:work|cluster:(?:read|admin))(?::|$)/,
  /**
   * Sent with every call. While any BFF calls one of its nodes without the first header, the node leaves the watermarks
   * out of all cursors.
   */
  requiredHeaders: { [watermarksHeader]: '', [newCodesHeader]: '' },
  /** Its BFFs take an unknown error code for a failure of the node, so they get `RATE_LIMITED` for `QUEUE_FULL`. */
  isBff: (headers: Readonly<Record<string, unknown>>): boolean =>
    headers[newCodesHeader] === undefined && headers[watermarksHeader] !== undefined,
  /**
   * Its owners respond to these with `NOT_FOUND`, which counts as success. Without `abandon`, lost jobs return when
   * their leases end.
   */
  unknownOperations: new Set<OperationName>(['abandon', 'reportProgress', 'waitForCancellations']),
  /** The same, but these fail until the group has another owner. */
  missingOperations: new Set<OperationName>(['readJobs', 'jobChanges', 'cancelJob', 'leaseDeadLetter']),
  /** Its owners refuse settlements with these members, which are then sent without them. */
  newSettlementMembers: new Set(['result', 'postpone']),
} as const;
