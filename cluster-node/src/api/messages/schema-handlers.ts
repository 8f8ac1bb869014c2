import type { SchemaInfo } from '@grapevine/shared/contracts/messages/message-schema.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { hlcToHex } from '@grapevine/shared/log/hlc.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import { requireBodySize } from '../../publishing/publisher.ts';
import type { SchemaVersion } from '../../views/records/topic-schemas.ts';
import type { Handlers } from '../dispatcher.ts';

/** `maxBodyBytes` is the largest body of a message. */
export function schemaHandlers(
  service: ClusterNode,
  maxBodyBytes: number,
): Handlers<'setSchema' | 'listSchemas' | 'readSchema' | 'checkBody'> {
  return {
    async setSchema({ consistency: _token, waitMs: _waitMs, ...change }, { identity, response }) {
      const result = await service.schemas.set(identity.subject, change);
      response.statusCode = result.heldBy >= change.acks ? 201 : 202;
      return result;
    },
    listSchemas(_request, { identity }) {
      const readable = service.schemas.all().filter(({ pattern }) => mayRead(identity, pattern));
      return { items: readable.map(infoOf) };
    },
    readSchema({ pattern }, { identity }) {
      const found = requireSchema(service, identity, pattern);
      return { ...infoOf(found), schema: found.schema ?? true };
    },
    async checkBody({ pattern, body }, { identity }) {
      const found = requireSchema(service, identity, pattern);
      requireBodySize(Buffer.byteLength(body), maxBodyBytes);
      await service.schemas.loading;
      service.schemas.requireBudget(identity);
      service.schemas.requireMatchWith(found, body, identity.subject);
      return infoOf(found);
    },
  };
}

/** A schema that the caller may not read looks like a schema that does not exist. */
function requireSchema(service: ClusterNode, identity: Identity, pattern: string): SchemaVersion {
  const found = service.schemas.find(pattern);
  if (found !== undefined && mayRead(identity, pattern)) return found;
  const detail = pattern.endsWith('*') ? `There is no schema for ${pattern}.` : `No schema applies to ${pattern}.`;
  throw new GrapevineError('NOT_FOUND', detail);
}

/** Whether the caller may read or write a topic that `pattern` selects. */
function mayRead(identity: Identity, pattern: string): boolean {
  return operations.readSchema.scope.some((scope) => topicAccess(identity, scope).overlaps(pattern));
}

function infoOf({ pattern, version, author, hlc }: SchemaVersion): SchemaInfo {
  return { pattern, version, author, hlc: hlcToHex(hlc) };
}
