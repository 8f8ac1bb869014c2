import { limits } from '@grapevine/shared/contracts/limits.ts';
import { namedTopics, parseSelection, selects, selectsTopic } from '@grapevine/shared/contracts/messages/selection.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { HistoryKind } from '@grapevine/shared/contracts/positions/expired-history.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import { erasedBy } from '../../views/erasure/requested-erasures.ts';
import { messageJson } from '../../views/reading/message-json.ts';
import { type ReadableViews, readableViews } from '../../views/reading/readable-views.ts';
import type { StoredEntry } from '../../views/stored-entry.ts';
import type { Views } from '../../views/views.ts';
import { viewsFor } from '../authorize.ts';
import { isUnchanged } from '../conditional.ts';
import { awaitPosition, resumeVector } from '../consistency.ts';
import { type Handlers, responded } from '../dispatcher.ts';
import { messageProof, type ProvablePosition } from './message-proof.ts';
import { countThatFits } from './response-size.ts';
import { stillWorking } from './still-working.ts';

export function messageHandlers(
  service: ClusterNode,
  treeHash: TreeHash,
): Handlers<'readMessages' | 'readMessage' | 'proveMessage' | 'sync'> {
  return {
    async readMessages({ ids }, { identity, response, clock }) {
      const views = viewsFor(identity, service);
      const stored = await service.bodies.complete(
        ids.flatMap((id) => views.message(id) ?? []),
        stillWorking(response, clock),
      );
      const found = new Map(stored.map((one) => [one.id, messageJson(one)]));
      const erased = ids.filter((id) => !found.has(id) && views.locate(id) !== undefined);
      const items = ids.map((id) => found.get(id) ?? null);
      if (countThatFits(identity, items) === items.length) return { items, erased };
      const detail = `Expected messages of at most ${limits.endUserPageBytes} bytes (the limit for end users). Request fewer ids.`;
      throw new GrapevineError('QUERY_TOO_COMPLEX', detail);
    },
    async readMessage({ id }, { identity, request, response, clock }) {
      const stored = requireMessage(viewsFor(identity, service), service.name, id);
      // The id is a hash of the content, so it is a strong entity tag.
      if (isUnchanged(request, response, `"${id}"`)) return responded;
      const [message] = await service.bodies.complete([stored], stillWorking(response, clock));
      if (message === undefined) throw erasedError(service.name, stored.entry, id);
      return messageJson(message);
    },
    async proveMessage({ id }, { identity, response, clock }) {
      const views = viewsFor(identity, service);
      const stored = views.message(id);
      const [message] =
        stored === undefined ? [] : await service.bodies.complete([stored], stillWorking(response, clock));
      const { origin, seq } = message?.entry ?? requirePosition(views, service.name, id);
      const proof = messageProof(service, treeHash, { id, origin, seq, entry: message?.entry });
      const erasure = message === undefined ? visibleErasure(service.views, identity, id) : undefined;
      const [record] =
        erasure === undefined ? [] : await service.bodies.complete([erasure], stillWorking(response, clock));
      if (record === undefined) return proof;
      const position = { id: record.id, origin: record.entry.origin, seq: record.entry.seq, entry: record.entry };
      return { ...proof, erasure: messageProof(service, treeHash, position) };
    },
    async sync({ limit, erasures, newestPerKey, ...query }, { identity, response, clock }) {
      const since = (await resumeVector(service, query.since)) ?? new Map();
      const selection = parseSelection(query.topics ?? ['*'], query.filter);
      const topics = new Set(namedTopics(selection));
      const isWanted = (entry: LocalEntry): boolean => selects(selection, entry);
      const access = topicAccess(identity, 'messages:read').within(selection.topics);
      const kinds = query.since === undefined ? [] : kindsOf({ newestPerKey, erasures });
      // These views contain only the selected topics, so the read can use the topic index to skip all other topics.
      const views = readableViews(service.views, access);
      if (newestPerKey) await awaitPosition(service, since);
      for (let most = limit; ;) {
        const { items, vector, more } = newestPerKey
          ? views.stateSince(since, topics, most, undefined, isWanted)
          : views.since(since, topics, most, undefined, isWanted);
        const messages = (await service.bodies.complete(items, stillWorking(response, clock))).map(messageJson);
        const fitting = countThatFits(identity, messages);
        if (fitting < messages.length) {
          most = fitting;
          continue;
        }
        const expired = kinds.filter((kind) => service.views.hasExpired(since, kind, access));
        return {
          items: messages,
          token: encodeToken(vector),
          more,
          ...(expired.length > 0 && { expired }),
          ...(erasures && {
            erased: views.erasures(since, vector, topics).filter(({ topic }) => selectsTopic(selection, topic)),
          }),
        };
      }
    },
  };
}

function kindsOf({ newestPerKey, erasures }: Record<'newestPerKey' | 'erasures', boolean>): HistoryKind[] {
  const ofMessages = newestPerKey ? 'states' : 'messages';
  return erasures ? [ofMessages, 'erasures'] : [ofMessages];
}

function requireMessage(views: ReadableViews, node: string, id: string): StoredEntry {
  const stored = views.message(id);
  if (stored !== undefined) return stored;
  throw erasedError(node, requirePosition(views, node, id), id);
}

function erasedError(
  node: string,
  { origin, seq }: Pick<ProvablePosition, 'origin' | 'seq'>,
  id: string,
): GrapevineError {
  const detail = `Node ${node} has erased message ${id}, entry ${seq} of origin ${origin}.`;
  return new GrapevineError('ERASED', detail);
}

function requirePosition(views: ReadableViews, node: string, id: string): Pick<ProvablePosition, 'origin' | 'seq'> {
  const position = views.locate(id);
  if (position === undefined) throw new GrapevineError('NOT_FOUND', `Node ${node} has no message ${id}.`);
  return position;
}

/**
 * Returns the record that erases the message. The record names the requester, such as a moderator, and can name
 * messages of other topics. So the record is visible only to the requester, to callers that may erase in all these
 * topics, and to callers that may read every topic.
 */
function visibleErasure(views: Views, identity: Identity, id: string): StoredEntry | undefined {
  const record = views.erasureOf(id);
  if (record === undefined) return undefined;
  const erased = erasedBy(record.entry);
  // After a fork was resolved, another entry can be at the position of the record.
  if (!erased.some((message) => message.id === id)) return undefined;
  if (record.entry.author === identity.subject || topicAccess(identity, 'messages:read').isUnlimited) return record;
  const erasable = topicAccess(identity, 'messages:erase');
  return erased.every(({ topic }) => erasable.allows(topic)) ? record : undefined;
}
