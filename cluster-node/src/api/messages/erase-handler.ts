import { setImmediate as nextTurn } from 'node:timers/promises';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { mayPost } from '@grapevine/shared/identity/publish-rules.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import type { WorkerRequests } from '../../queues/driver/requests/worker-requests.ts';
import { eraseVersions } from '../../retention/version-eraser.ts';
import { type Versions, versionsBefore } from '../../views/erasure/erased-versions.ts';
import type { OrderPosition } from '../../views/postings.ts';
import { type KeyOfTopic, keyOfTopic } from '../../views/state-records.ts';
import type { Views } from '../../views/views.ts';
import type { Handlers } from '../dispatcher.ts';
import { isEdit } from './edits.ts';
import { getsResult, isNeededAsJob } from './job-keys.ts';
import { VersionWalks, type Walker } from './version-walks.ts';

/** What the last record of a request erases. */
interface Plan {
  /** One record erases these messages, so they disappear together. */
  readonly ids: readonly string[];
  /** Versions that all nodes erase when they find them, because this node may be missing some versions. */
  readonly elsewhere: readonly Versions[];
}

/**
 * `messages:erase` erases exactly the messages that are named. `messages:post` erases the caller's own messages
 * together with their earlier versions: otherwise the previous version would return to the topic's state. A job has no
 * versions. With `allVersions`, both scopes erase the whole history of the key, or nothing.
 */
export function eraseHandler(service: ClusterNode, queues?: WorkerRequests): Handlers<'erase'> {
  const walks = new VersionWalks();
  return {
    async erase({ ids, allVersions, acks, timeoutMs }, exchange) {
      const { identity, response } = exchange;
      if (allVersions && ids.length > 1) {
        throw new GrapevineError('INVALID_ARGUMENT', `ids: found ${ids.length}, expected one with allVersions.`);
      }
      const { views } = service;
      const asAuthor = ids.filter((id) => !mayEraseAny(views, identity, id));
      const refused = asAuthor.find((id) => !mayEraseOwn(views, identity, id));
      if (refused !== undefined) {
        const detail = `Node ${service.name} has no message ${refused} that this caller may erase.`;
        throw new GrapevineError('NOT_FOUND', detail, { extensions: { message: ids.indexOf(refused) } });
      }
      const { subject } = identity;
      const own = asAuthor.flatMap((id) => views.message(id)?.entry ?? []);
      if (own.length > 0) requireErasureQuota(views, subject);
      using walker = walks.walkerFor(exchange);
      // The named messages come last: after a failure, a retry needs them to find the remaining versions.
      const ofKey = allVersions && (await eraseOlderOfKey(service, ids, subject, asAuthor.length === 0, walker));
      const plan = ofKey || { ids, elsewhere: await eraseEarlier(service, ids, own, queues, walker) };
      const concern = { acks, timeoutMs };
      const { results, token, acknowledged } = await service.erase(subject, plan.ids, concern, plan.elsewhere);
      response.statusCode = acknowledged ? 201 : 202;
      return { heldBy: Math.min(...results.map((result) => result.heldBy)), token };
    },
  };
}

/** Returns the node with an `erase` that leaves out some messages. */
function sparing(service: ClusterNode, isSpared: (id: string) => boolean): Parameters<typeof eraseVersions>[0] {
  return {
    views: service.views,
    async erase(requester, ids, concern) {
      const others = ids.filter((id) => !isSpared(id));
      await (others.length > 0 ? service.erase(requester, others, concern) : nextTurn());
    },
  };
}

/**
 * Erases the earlier versions of the messages `own`, except for the `named` messages and jobs. Returns the versions
 * that other nodes can erase too. Throws `UNAVAILABLE` while the node does not know its groups.
 */
async function eraseEarlier(
  service: ClusterNode,
  named: readonly string[],
  own: readonly LocalEntry[],
  requests: WorkerRequests | undefined,
  walker: Walker,
): Promise<readonly Versions[]> {
  const { views } = service;
  const elsewhere: Versions[] = [];
  for (const entry of own) {
    const versions = versionsBefore(entry);
    if (versions === undefined) continue;
    const groups = (await requests?.groupsReading(entry.topic)) ?? [];
    if (getsResult(entry, groups)) continue;
    // An edit has replaced the earlier texts, so these texts are erased even if they are jobs of a group. Otherwise
    // they would return to the topic's state.
    const groupsWithJobs = isEdit(entry) ? [] : groups;
    let mayHaveJobs = groupsWithJobs.length > 0;
    const node = sparing(service, (id) => {
      const earlier = views.message(id)?.entry;
      const isJob = earlier !== undefined && isNeededAsJob(earlier, groupsWithJobs);
      mayHaveJobs ||= isJob;
      return isJob || named.includes(id);
    });
    const beforePart = (): void => {
      requireErasureQuota(views, entry.author);
      walker.reportProgress();
    };
    await walker.inTurn(versions.key, () => eraseVersions(node, versions, beforePart));
    // `elsewhere` becomes a record that makes other nodes erase all earlier messages of the key. That record cannot
    // spare jobs, so it is left out if an earlier message may be a job.
    if (!mayHaveJobs) elsewhere.push(versions);
  }
  return elsewhere;
}

/**
 * Erases the versions of the named message's key that do not fit into one record, and returns the plan for the rest.
 * Returns undefined if the message has no key or is erased. Throws `FORBIDDEN` unless all versions can be erased.
 */
async function eraseOlderOfKey(
  service: ClusterNode,
  [id = '']: readonly string[],
  author: string,
  ofAnyAuthor: boolean,
  walker: Walker,
): Promise<Plan | undefined> {
  const { views } = service;
  // Read before the turn, because an earlier request may erase this message and then fail.
  const named = views.message(id)?.entry;
  if (named?.key === undefined) return undefined;
  const key = keyOfTopic(named.topic, named.key);
  const before = ({ hlc, origin, seq }: OrderPosition): Versions => ({
    author,
    ofAnyAuthor,
    key,
    before: { hlc, origin, seq },
  });
  return await walker.inTurn(key, async () => {
    const latest = views.earlierOfKey(key).take(limits.idsPerRead).toArray();
    // This checks the limit on erasures for all parts.
    if (!ofAnyAuthor) await requireSoleAuthor(views, key, author);
    const node = sparing(service, (other) => other === id);
    await eraseVersions(node, before(latest.at(-1)?.entry ?? named), walker.reportProgress);
    const erased = latest.filter(({ entry }) => ofAnyAuthor || entry.author === author);
    return {
      ids: [...new Set([id, ...erased.map((version) => version.id)])],
      elsewhere: [before(latest[0]?.entry ?? named)],
    };
  });
}

/**
 * Throws `FORBIDDEN` if another author has written a version of the key, or if erasing all versions would exceed the
 * limit of `author`. Messages that delete the key have no text, so such messages of other authors may stay.
 */
async function requireSoleAuthor(views: Views, key: KeyOfTopic, author: string): Promise<void> {
  let count = 0;
  for (let before: OrderPosition | undefined; ; await nextTurn()) {
    const part = views.earlierOfKey(key, before).take(limits.idsPerRead).toArray();
    if (part.some(({ entry }) => entry.author !== author && entry.body?.length !== 0)) {
      const detail =
        'Another author has written a version of this message. Erasing it requires the scope messages:erase.';
      throw new GrapevineError('FORBIDDEN', detail);
    }
    if (part.length < limits.idsPerRead) return;
    count += part.length;
    requireErasureQuota(views, author, count);
    before = part.at(-1)?.entry;
  }
}

/** If retention has erased a message, its topic is unknown, so only callers with access to all topics can erase it. */
function mayEraseAny(views: Views, identity: Identity, id: string): boolean {
  const access = topicAccess(identity, 'messages:erase');
  const topic = views.topicOfMessage(id);
  if (topic !== undefined) return access.allows(topic);
  return access.isUnlimited && views.locate(id) !== undefined && !views.isRecord(id);
}

/**
 * An erased message has no author any more. Erasing it again changes nothing, and has to succeed for a caller that
 * retries.
 */
function mayEraseOwn(views: Views, identity: Identity, id: string): boolean {
  const topic = views.topicOfMessage(id);
  if (topic === undefined || !mayPost(identity, topic)) return false;
  const stored = views.message(id);
  return stored === undefined || stored.entry.author === identity.subject;
}

/**
 * Throws `FORBIDDEN` at a limit, or if `more` erasures would reach it. Requests that run at the same time, or at
 * several nodes, can exceed a limit.
 */
function requireErasureQuota(views: Views, author: string, more = 0): void {
  const { all, own } = views.erasedCounts(author);
  const isWithinOwnLimit = own + more < limits.erasedByEndUser;
  if (isWithinOwnLimit && all + more < limits.erasedForEndUsers) return;
  const reason = isWithinOwnLimit ? `The cluster has erased ${all}` : `This principal has erased ${own}`;
  throw new GrapevineError('FORBIDDEN', `${reason} messages. Erasing more requires the scope messages:erase.`);
}
