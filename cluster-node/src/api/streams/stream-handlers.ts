import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { decodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import type { Relay } from '../../relay/relay.ts';
import { requireAllTopics } from '../authorize.ts';
import type { SegmentStreams } from '../cluster/segment-streams.ts';
import { awaitPosition, resumeVector } from '../consistency.ts';
import { type Handlers, responded } from '../dispatcher.ts';
import type { ChangeHub } from './change-hub.ts';
import type { StreamHub } from './stream-hub.ts';

/** Long-running responses. Each kind has its own limit. */
export interface Streams {
  readonly messages: StreamHub;
  readonly changes: ChangeHub;
  readonly segments: SegmentStreams;
  readonly relay: Relay;
}

/** Event streams never end by themselves, so these handlers end the response to HEAD. */
export function streamHandlers(service: ClusterNode, streams: Streams): Handlers<'stream' | 'changes' | 'segments'> {
  return {
    async stream({ topic, since, erasures, newestPerKey }, { identity, request, response }) {
      const name = topic === undefined ? undefined : requireTopicName(topic);
      const from = (await resumeVector(service, since)) ?? service.views.vector();
      const access = topicAccess(identity, 'messages:read');
      if (newestPerKey) await awaitPosition(service, from);
      streams.messages.open(response, { topic: name, access, ofErasures: erasures, newestPerKey }, from);
      if (request.method === 'HEAD') response.end();
      return responded;
    },
    changes(_request, { identity, request, response }) {
      requireAllTopics(identity);
      streams.changes.open(response);
      if (request.method === 'HEAD') response.end();
      return responded;
    },
    async segments({ since, origins, limitBytes = Number.POSITIVE_INFINITY }, { identity, request, response }) {
      requireAllTopics(identity);
      const selection = { since: since === undefined ? new Map() : decodeToken(since), origins, limitBytes };
      if (request.method === 'HEAD') response.setHeader('content-type', 'application/octet-stream').end();
      else await streams.segments.send(response, selection);
      return responded;
    },
  };
}
