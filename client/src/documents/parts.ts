/** What several GraphQL documents have in common. */
import { messageFields } from '../message.ts';

/** The message fields plus the position of the message in its log, which the command line and the console show. */
export const placedFields = `${messageFields} origin seq`;

export const jobFields = 'id state attempts why until reason progress result';

export const pageVariables =
  '$topic: String!, $first: Int, $after: String, $last: Int, $before: String, $newestPerKey: Boolean, $consistencyToken: String';
export const pageArguments =
  'topic: $topic, first: $first, after: $after, last: $last, before: $before, newestPerKey: $newestPerKey, consistencyToken: $consistencyToken';
export const pageOf = (fields: string): string =>
  `edges { node { ${fields} } } pageInfo { hasNextPage hasPreviousPage startCursor endCursor } consistencyToken`;

export const messageAddedOf = (
  fields: string,
): string => `subscription ($topic: String!, $since: String, $newestPerKey: Boolean) {
  event: messageAdded(topic: $topic, since: $since, newestPerKey: $newestPerKey) { message { ${fields} } consistencyToken } }`;

export const selectedMessageAddedOf = (
  fields: string,
): string => `subscription ($topics: [String!], $filter: SelectionFilterInput, $since: String, $newestPerKey: Boolean) {
  event: messageAdded(topics: $topics, filter: $filter, since: $since, newestPerKey: $newestPerKey) {
    message { ${fields} } consistencyToken } }`;

export const revocationFields = 'kind id issuedUntil expiresAt author createdAt';
