/**
 * Every GraphQL document that the library sends. bff-web executes them even if it allows only persisted operations, so none may do more than the
 * caller's scopes allow by the other APIs. Servers of the previous release reject a document with a field or argument that they do not know,
 * even an unused one: a new feature gets a document of its own.
 */
import { messageFields } from './message.ts';

/** With the place of a message in its log, which the command line and the console show. */
const placedFields = `${messageFields} origin seq`;

const jobFields = 'id state attempts why until reason progress result';

const pageVariables =
  '$topic: String!, $first: Int, $after: String, $last: Int, $before: String, $newestPerKey: Boolean, $consistencyToken: String';
const pageArguments =
  'topic: $topic, first: $first, after: $after, last: $last, before: $before, newestPerKey: $newestPerKey, consistencyToken: $consistencyToken';
const pageOf = (fields: string): string =>
  `edges { node { ${fields} } } pageInfo { hasNextPage hasPreviousPage startCursor endCursor } consistencyToken`;

const messageAdded = (
  fields: string,
): string => `subscription ($topic: String!, $since: String, $newestPerKey: Boolean) {
  event: messageAdded(topic: $topic, since: $since, newestPerKey: $newestPerKey) { message { ${fields} } consistencyToken } }`;

const selectedMessageAdded = (
  fields: string,
): string => `subscription ($topics: [String!], $filter: SelectionFilterInput, $since: String, $newestPerKey: Boolean) {
  event: messageAdded(topics: $topics, filter: $filter, since: $since, newestPerKey: $newestPerKey) {
    message { ${fields} } consistencyToken } }`;

const revocationFields = 'kind id issuedUntil expiresAt author createdAt';

export const documents = {
  /** Shows whether the server can be reached and accepts the token. */
  ping: '{ __typename }',

  page: `query (${pageVariables}) { messages(${pageArguments}) { ${pageOf(messageFields)} } }`,
  /** The argument `filter` adds to the cost of a query, even without a value. */
  filteredPage: `query (${pageVariables}, $filter: MessageFilter) {
  messages(${pageArguments}, filter: $filter) { ${pageOf(placedFields)} } }`,

  count: `query ($topic: String!, $after: String, $since: String, $consistencyToken: String) {
  messageCount(topic: $topic, after: $after, since: $since, consistencyToken: $consistencyToken) { count exact } }`,

  placedMessage: `query ($id: ID!) { message(id: $id) { ${placedFields} } }`,

  revoke: `mutation ($subject: String, $token: String, $tokenId: String, $issuedUntil: DateTime, $expiresAt: DateTime) {
  revoke(subject: $subject, token: $token, tokenId: $tokenId, issuedUntil: $issuedUntil, expiresAt: $expiresAt) {
    revocation { ${revocationFields} } heldBy } }`,
  revocations: `query ($id: String) { revocations(id: $id) { items { ${revocationFields} } total } }`,
  erase: 'mutation ($id: ID!, $acks: Int) { eraseMessage(id: $id, acks: $acks) { heldBy consistencyToken } }',

  /** The position at which a subscription to new messages starts. */
  present: `query ($topic: String!, $consistencyToken: String) {
  messages(topic: $topic, last: 1, consistencyToken: $consistencyToken) { consistencyToken } }`,

  topics: `query ($after: String) {
  topics(first: 100, after: $after) { edges { cursor node { name } } pageInfo { hasNextPage } } }`,

  proof: `query ($id: ID!) { inclusionProof(id: $id) {
  id origin seq treeSize path entry head { origin size root hlc publicKey signature } } }`,
  erasureProof: `query ($id: ID!) { inclusionProof(id: $id) { erasure {
  id origin seq treeSize path entry head { origin size root hlc publicKey signature } } } }`,
  statement: `query ($node: String!, $nonce: String!) { nodeStatement(node: $node, nonce: $nonce) {
  node origin root publicKey signature members { name origin } heads { origin size root hlc publicKey signature } } }`,

  messageAdded: messageAdded(messageFields),
  selectedMessageAdded: selectedMessageAdded(messageFields),

  messageErased: `subscription ($topic: String!, $since: String) {
  event: messageErased(topic: $topic, since: $since) { id consistencyToken } }`,
  selectedMessageErased: `subscription ($topics: [String!], $since: String) {
  event: messageErased(topics: $topics, since: $since) { id consistencyToken } }`,

  cancelJob: 'mutation CancelJob($group: String!, $id: ID!) { cancelJob(group: $group, id: $id) { state } }',
  job: `query ($group: String!, $id: ID!) { job(group: $group, id: $id) { ${jobFields} } }`,
  jobUpdates: `subscription ($group: String!, $ids: [ID!]!) {
  event: jobUpdates(group: $group, ids: $ids) { ${jobFields} } }`,

  signal: 'mutation ($topic: String!, $body: JSON) { signal(topic: $topic, body: $body) }',
  signals: 'subscription ($topic: String!) { event: signals(topic: $topic) { topic author body } }',

  join: `subscription ($topic: String!, $session: String!, $state: JSON) {
  event: join(topic: $topic, session: $session, state: $state) { id } }`,

  presenceChanged: `subscription ($topic: String!) {
  event: presenceChanged(topic: $topic) { joined { id author state } updated { id author state } left count } }`,
} as const;

/** What only the command line and the console send. It is a function, so that the bundles of applications leave them out. */
export const placedDocuments = () => ({
  page: `query (${pageVariables}) { messages(${pageArguments}) { ${pageOf(placedFields)} } }`,
  messageAdded: messageAdded(placedFields),
  selectedMessageAdded: selectedMessageAdded(placedFields),
});
