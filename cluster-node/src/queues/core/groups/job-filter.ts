import {
  type Filterable,
  type MessageFilter,
  passesFilter,
} from '@grapevine/shared/contracts/messages/message-filter.ts';
import {
  deadLetterHeaders,
  jobAuthorHeader,
  jobAuthorOf,
  jobKeyOf,
} from '@grapevine/shared/contracts/queues/queue-headers.ts';

/**
 * Whether a group with this filter skips a message. A redriven dead letter is never skipped: the original message has
 * passed the filter, and the copy can be missing some of its headers.
 */
export function isSkippedBy(filter: MessageFilter | undefined, message: Filterable): boolean {
  if (filter === undefined) return false;
  const { headers } = message;
  const isRedriven = headers[jobAuthorHeader] !== undefined && headers[deadLetterHeaders.group] === undefined;
  return !isRedriven && !passesFilter(filter, { key: jobKeyOf(message), author: jobAuthorOf(message), headers });
}
