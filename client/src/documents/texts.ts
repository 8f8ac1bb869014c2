/** The members of `documents`. Each is a separate export, so that bundlers can shorten their names. */

import { messageFields } from '../message.ts';
import {
  jobFields,
  messageAddedOf,
  pageArguments,
  pageOf,
  pageVariables,
  placedFields,
  revocationFields,
  selectedMessageAddedOf,
} from './parts.ts';

/** Shows whether the server can be reached and accepts the token. */
export const ping = '{ __typename }';

export const page = `query (${pageVariables}) { messages(${pageArguments}) { ${pageOf(messageFields)} } }`;
/** The argument `filter` adds to the cost of a query, even without a value. */
export const filteredPage = `query (${pageVariables}, $filter: MessageFilter) {
  messages(${pageArguments}, filter: $filter) { ${pageOf(placedFields)} } }`;

export const count = `query ($topic: String!, $after: String, $since: String, $consistencyToken: String) {
  messageCount(topic: $topic, after: $after, since: $since, consistencyToken: $consistencyToken) { count exact } }`;

export const mayRead = 'query ($topic: String!) { mayRead(topic: $topic) }';

export const placedMessage = `query ($id: ID!) { message(id: $id) { ${placedFields} } }`;

export const revoke = `mutation ($subject: String, $token: String, $tokenId: String, $issuedUntil: DateTime, $expiresAt: DateTime) {
  revoke(subject: $subject, token: $token, tokenId: $tokenId, issuedUntil: $issuedUntil, expiresAt: $expiresAt) {
    revocation { ${revocationFields} } heldBy } }`;
export const revocations = `query ($id: String) { revocations(id: $id) { items { ${revocationFields} } total } }`;
export const erase =
  'mutation ($id: ID!, $acks: Int) { eraseMessage(id: $id, acks: $acks) { heldBy consistencyToken } }';
export const eraseVersions =
  'mutation ($id: ID!, $acks: Int) { eraseMessage(id: $id, acks: $acks, allVersions: true) { heldBy consistencyToken } }';

/** The position at which a subscription to new messages starts. Without `edges`, it never comes from a cache. */
export const present = `query ($topic: String!, $consistencyToken: String) {
  messages(topic: $topic, last: 1, consistencyToken: $consistencyToken) { consistencyToken } }`;

export const topics = `query ($after: String) {
  topics(first: 100, after: $after) { edges { cursor node { name } } pageInfo { hasNextPage } } }`;

export const proof = `query ($id: ID!) { inclusionProof(id: $id) {
  id origin seq treeSize path entry head { origin size root hlc publicKey signature } } }`;
export const erasureProof = `query ($id: ID!) { inclusionProof(id: $id) { erasure {
  id origin seq treeSize path entry head { origin size root hlc publicKey signature } } } }`;
export const statement = `query ($node: String!, $nonce: String!) { nodeStatement(node: $node, nonce: $nonce) {
  node origin root publicKey signature members { name origin } heads { origin size root hlc publicKey signature } } }`;

/** Only libraries before 0.5.0 send this document and `messageErased`, so bundles may leave them out. */
export const messageAdded = /* @__PURE__ */ messageAddedOf(messageFields);
export const selectedMessageAdded = selectedMessageAddedOf(messageFields);

export const messageErased = `subscription ($topic: String!, $since: String) {
  event: messageErased(topic: $topic, since: $since) { id consistencyToken } }`;
export const selectedMessageErased = `subscription ($topics: [String!], $since: String) {
  event: messageErased(topics: $topics, since: $since) { id consistencyToken } }`;
export const oldestMessage = 'subscription ($topic: String!) { event: oldestMessage(topic: $topic) { id createdAt } }';

export const cancelJob =
  'mutation CancelJob($group: String!, $id: ID!) { cancelJob(group: $group, id: $id) { state } }';
export const job = `query ($group: String!, $id: ID!) { job(group: $group, id: $id) { ${jobFields} } }`;
export const jobUpdates = `subscription ($group: String!, $ids: [ID!]!) {
  event: jobUpdates(group: $group, ids: $ids) { ${jobFields} } }`;

export const signal = 'mutation ($topic: String!, $body: JSON) { signal(topic: $topic, body: $body) }';
export const signals = 'subscription ($topic: String!) { event: signals(topic: $topic) { topic author body } }';

export const join = `subscription ($topic: String!, $session: String!, $state: JSON) {
  event: join(topic: $topic, session: $session, state: $state) { id } }`;

export const presenceChanged = `subscription ($topic: String!) {
  event: presenceChanged(topic: $topic) { joined { id author state } updated { id author state } left count } }`;
