import type { NodeConfig } from '@grapevine/shared/config/schema.ts';
import { type Clock, timeoutSignal } from '@grapevine/shared/ports/clock.ts';
import type { Cpu } from '@grapevine/shared/ports/cpu.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Logger } from 'pino';
import type { ClusterNode } from '../../node/cluster-node.ts';
import type { NodeStore } from '../../node/node-store.ts';
import type { AgreedClock } from '../../reconciliation/members/agreed-clock.ts';
import { type PeerAccess, PeerClient } from '../../reconciliation/peers/peer-client.ts';
import { httpUrl } from '../../replication/membership-report.ts';
import type { ExpiringRecords } from '../../retention/record-eraser.ts';
import type { UnfinishedWork } from '../../retention/unfinished-work.ts';
import type { DataDirectory } from '../../store/data-directory/data-directory.ts';
import { hasLostVotes, votesRecovered } from '../../store/data-directory/voter-state.ts';
import type { EntryReader } from '../../views/stored-entry.ts';
import { BacklogFigures } from './backlog/backlog-figures.ts';
import { NewQueues } from './backlog/new-queues.ts';
import { QueueDriver, type QueueNode } from './queue-driver.ts';
import { type CopyReader, MessagePositions } from './reading/message-positions.ts';
import { RecentMessages } from './reading/recent-messages.ts';
import { storedKeys } from './reading/stored-keys.ts';
import { StoredResults } from './reading/stored-results.ts';
import { ConditionalPublisher } from './requests/conditional-publisher.ts';
import { OwnerRequests } from './requests/owner-requests.ts';
import { WorkerRequests } from './requests/worker-requests.ts';
import { CheckedWork } from './retention/checked-work.ts';
import { Expiry } from './retention/expiry.ts';
import { replacedPlans } from './retention/replaced-plans.ts';
import { replacedRecords } from './retention/replaced-records.ts';
import { unlessStalled } from './retention/stalled-work.ts';
import { toldWork } from './retention/told-work.ts';

export interface OpenQueuesParts {
  readonly settings: NodeConfig;
  readonly node: ClusterNode;
  readonly store: NodeStore;
  readonly bootEpoch: number;
  readonly access: PeerAccess;
  readonly agreedClock: AgreedClock;
  readonly directory: DataDirectory;
  /** Its monotonic time has to count while the machine is suspended. */
  readonly clock: Clock;
  readonly cpu: Cpu;
  readonly random: Random;
  readonly logger: Logger;
}

export interface OpenQueues {
  readonly driver: QueueDriver;
  readonly service: WorkerRequests;
  readonly conditional: ConditionalPublisher;
  readonly records: readonly ExpiringRecords[];
  readonly backlogs: BacklogFigures;
  readonly newQueues: NewQueues;
  /**
   * The messages that groups still need, as far as this node knows. That is enough for the archive, from which bodies
   * can be fetched again.
   */
  readonly work: UnfinishedWork;
  /** Like `work`, but it asks the voters whether this node knows all groups. Retention needs that before it erases. */
  readonly checkedWork: UnfinishedWork;
}

/**
 * Connects the work queues to a node. Returns undefined if no voters are configured. Throws `DATA_DIR_UNUSABLE` or
 * `DISK_FULL`.
 */
export function openQueues({
  settings,
  node,
  store,
  directory,
  clock,
  ...parts
}: OpenQueuesParts): OpenQueues | undefined {
  const { name } = settings;
  const { voters, leaseMs } = settings.queues;
  if (voters.length === 0) return undefined;
  const queueNode: QueueNode = {
    hasJoined: () => node.replica.hasJoined,
    canWrite: () => node.eligibility.diskTrouble === undefined,
    ineligibility: () => node.eligibility.whyIneligible('own'),
    flushed: () => node.replica.flushed.vector,
    members: () => node.replica.members(),
    heldBy: (origin) => node.replica.heldBy(origin),
    awaitedSize: () => node.replica.awaitedSize,
    endorsementOf: (origin) => node.replica.endorsementOf(origin),
    append: (drafts, kind, window) => node.append(drafts, kind, window),
    suspect: (corruption) => node.suspect(corruption),
    bodies: node.bodies,
  };
  const { views } = store;
  const { closedLogs } = store.log;
  const recent = new RecentMessages((id) => store.erasures.has(id));
  store.erasures.onForgotten = () => recent.clear();
  const keys = storedKeys(views, parts.agreedClock, queueNode.suspect);
  const readEntry: EntryReader = (origin, firstSeq, seq) => views.entryInSegment(origin, firstSeq, seq)?.entry;
  const readCopies: CopyReader = (entry) => views.copiesOfEntry(entry).map((copy) => copy.entry);
  const reader = new MessagePositions(store.log.flushed, readEntry, recent, queueNode.suspect, readCopies);
  const driver = new QueueDriver({
    options: {
      name,
      origin: node.origin,
      boot: parts.bootEpoch,
      voters,
      leaseMs,
      hasLostVotes: hasLostVotes(directory, store.log.heads().length === 0),
    },
    node: queueNode,
    store: store.log.flushed,
    views,
    reader,
    results: new StoredResults({ store: store.log.flushed, views, onCorruption: queueNode.suspect }),
    recent,
    keys,
    usualMs: () => parts.agreedClock.usualMs(),
    askVoter: async (voter, request, timeoutMs) => {
      const address = { name: voter.name, http: httpUrl(voter) };
      const vote = await new PeerClient(address, parts.access, timeoutSignal(clock, timeoutMs)).vote(request);
      return vote && { ...vote, vector: closedLogs.expand(vote.vector) };
    },
    onVotesRecovered: () => votesRecovered(directory),
    clock,
    random: parts.random,
    cpu: parts.cpu,
    logger: parts.logger,
  });
  const work = new Expiry(driver, views);
  const checking = { work, flushed: queueNode.flushed, clock };
  const checked = new CheckedWork({ ...checking, survey: () => driver.voters.survey() });
  const told = toldWork({
    ...checking,
    survey: () => driver.voters.survey({ wantsGroups: true }),
    ownGroups: () => driver.queues.known.groups.topicsOfAll(),
  });
  const common = { driver, node: queueNode, store: store.log.flushed, views };
  const newQueues = new NewQueues(common);
  return {
    driver,
    newQueues,
    conditional: new ConditionalPublisher({
      owner: new OwnerRequests({ driver, node: queueNode }),
      views,
      voters: voters.length,
      admit: (author, message) => node.admit(author, message),
    }),
    records: [
      newQueues.expiringNotes,
      replacedRecords((record) => driver.hasStarted && driver.queues.known.isObsolete(record)),
      replacedPlans((plan) => driver.hasStarted && driver.queues.known.plans.isObsolete(plan), keys),
    ],
    backlogs: new BacklogFigures({ ...common, newQueues, origin: node.origin, reader, clock, logger: parts.logger }),
    work,
    checkedWork: unlessStalled({
      told,
      checked,
      isStalled: () => node.driver.stalledMs !== undefined,
      poll: (origin, from) => node.eligibility.members?.newStatusPoll().poll(origin, from),
    }),
    service: new WorkerRequests({ ...common, newQueues, recent, closedLogs }),
  };
}
