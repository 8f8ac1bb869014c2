import { documents as library, placedDocuments } from '@grapevine/client/documents/documents.ts';
import { agreementFields } from '@grapevine/shared/contracts/cluster/agreement.ts';
import { nodeSpaceFields } from '@grapevine/shared/contracts/cluster/node-space.ts';
import { hostCertificateFields } from '@grapevine/shared/health/certificate-problems.ts';
import { hostFields } from '@grapevine/shared/health/host-facts.ts';
import { processFields } from '@grapevine/shared/health/process-problems.ts';

const headFields = 'origin size root hlc publicKey signature';
const side = `id root path head { ${headFields} }`;
const groupFields = `name topics filter { key author headers } ordered maxAttempts maxInFlight rateLimit { jobs perMs } maxDepth paused owner
  orderAcrossAuthors depth oldestAt inFlight retrying deadLetters
  activity { waitingWorkers idleMs doneLastMinute failedLastMinute failingShare failing }`;

/** The console's GraphQL documents. After a change, `node test/console-types/main.ts` updates their types. */
export const documents = {
  clusterChanged: `subscription Cluster { clusterChanged(repeat: true) {
    consistency { verdict pairs { a b state by } }
    nodes {
      name origin state reachable root messages startedAt protocol version commit trouble http udp forks quarantined mendedViews
      catchUp { from entries of bytesPerSecond } damage { records lastFoundAt } brokenObjects voters deadPeers
      unfitness { reason found remedy isLastResort }
      ${agreementFields}
    }
  } }`,
  scopes: 'query Scopes { cluster { callerScopes } }',
  figures: `query Figures($since: DateTime) { cluster { figures(since: $since) {
    at verdict publishedPerSecond convergenceMs convergenceHighMs gossipBytesPerSecond duplicateShare pullsPerSecond
    deliveredJobsPerSecond failedJobsPerSecond unsettledJobs nodes { name memoryBytes databaseBytes diskFreeBytes diskBytes }
    gateway {
      requests { route status perSecond } p50Ms p90Ms p99Ms
      connections limitedPerSecond shedPerSecond cacheHitShare
    }
  } services { kind name url version commit available connections subscribers certificates { option expiresAt } } } }`,
  gateways: `query Gateways { cluster { services { name } ${processFields}
    gateways { name troubles instances { upstream url state inUse reason connections ejections } }
  } }`,
  hosts: `query Hosts { cluster { ${hostFields} } }`,
  contestedNames: 'query ContestedNames { cluster { contestedNames } }',
  overloaded: 'query Overloaded { cluster { overloaded } }',
  certificates: `query Certificates { cluster { ${hostCertificateFields} } }`,
  routes: 'query Routes { cluster { gateways { name routes { name path methods action upstream } } } }',
  space: `query Space { cluster { nodes { name ${nodeSpaceFields} ${agreementFields} } } }`,
  heads: `query Heads { cluster { nodes { name heads { ${headFields} } } } }`,
  comparison: `query Compare($a: ID!, $b: ID!) { cluster {
    compare(a: $a, b: $b) { verdict behindBy aheadBy origins { origin state sizeA sizeB by fork { seq a b } } }
    nodes { name forkEvidence { origin seq size own { ${side} } other { ${side} } peer foundAt endedAt } }
  } }`,
  repair: `mutation Repair($node: ID!, $adopt: ID, $origin: ID, $dryRun: Boolean) {
    repair(node: $node, adopt: $adopt, origin: $origin, dryRun: $dryRun) {
      complete dryRun
      origins { origin state left { firstSeq endSeq damage why } setAside { folder firstSeq endSeq messages { seq id topic author } rewritten { revocations erasures } } }
    }
  }`,

  topics: `query Topics($pattern: String, $after: String) { topics(first: 50, pattern: $pattern, after: $after) {
    edges { node { name count lastMessageAt } } pageInfo { hasNextPage endCursor }
  } }`,
  page: placedDocuments().page,
  filteredPage: library.filteredPage,
  message: library.placedMessage,
  messageAdded: placedDocuments().messageAdded,
  messageSeen: 'subscription Seen($topic: String!) { messageSeen(topic: $topic) { node id atMs } }',
  publish: 'mutation Publish($input: PublishInput!) { publish(input: $input) { heldBy message { id } } }',
  erase: library.erase,
  schemas: 'query Schemas { messageSchemas { pattern version author createdAt schema } }',

  groups: `query Groups($after: String) { queueGroups(first: 100, after: $after, askOwners: true) {
    nodes { ${groupFields} } pageInfo { hasNextPage endCursor }
  } }`,
  groupState: `query Group($group: String!, $after: String) {
    unsettledMessages(group: $group, first: 10, after: $after) {
      group { ${groupFields} activity { workers { principal waiting idleMs doneLastMinute failedLastMinute } } }
      nodes { id topic key body publishedAt attempts why until reason behind schedule }
      pageInfo { hasNextPage endCursor }
    }
  }`,
  pause: `mutation Pause($group: String!, $paused: Boolean!) {
    defineQueueGroup(name: $group, paused: $paused) { paused }
  }`,
  removeGroup: 'mutation Remove($group: String!) { removeQueueGroup(name: $group) }',
  job: library.job,
  cancelJob: library.cancelJob,
  failedAttempts: `query FailedAttempts($group: String!, $id: ID!) {
    failedAttempts(group: $group, id: $id) { attempt failedAt worker reason stack }
  }`,
  finishedJobs: `query FinishedJobs($group: String!, $after: String) {
    finishedJobs(group: $group, first: 10, after: $after) {
      nodes { id state attempts finishedAt reason resultStart } pageInfo { hasNextPage endCursor }
    }
  }`,
  deadLetters: `query DeadLetters($group: String!, $after: String) {
    deadLetters(group: $group, first: 10, after: $after) {
      nodes { id originalId topic reason attempts failedAt body } pageInfo { hasNextPage endCursor }
    }
  }`,
  letterSummary: `query LetterSummary($group: String!) { deadLetterSummary(group: $group) {
    count complete snapshot reasons { pattern count lastFailedAt exampleJobId }
  } }`,
  letterIds: `query LetterIds($group: String!, $snapshot: String!, $reason: String, $after: String) {
    deadLetterIds(group: $group, snapshot: $snapshot, reason: $reason, after: $after) { ids next }
  }`,
  redriveSome: `mutation RedriveSome($group: String!, $ids: [ID!]!) {
    cleared: redriveDeadLettersById(group: $group, ids: $ids) { count refused { id detail } }
  }`,
  discardSome: `mutation DiscardSome($group: String!, $ids: [ID!]!) {
    cleared: discardDeadLettersById(group: $group, ids: $ids) { count refused { id detail } }
  }`,
  redriveOne: 'mutation RedriveOne($group: String!, $id: ID!) { redriveDeadLetter(group: $group, id: $id) }',
  discard: 'mutation Discard($group: String!, $id: ID!) { discardDeadLetter(group: $group, id: $id) }',

  limited: '{ limitedPrincipals { principal limit refusals } }',
  revocations: library.revocations,
  revoke: library.revoke,
};
