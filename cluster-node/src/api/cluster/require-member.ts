import type { Member } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';

/** Returns the member with this name, in any state. Throws `NOT_FOUND` if this node does not know it. */
export function requireMember(service: Pick<ClusterNode, 'members'>, name: string): Member {
  const members = service.members();
  const found = members.find((member) => member.name === name);
  if (found !== undefined) return found;
  const known = members.map((member) => member.name).join(', ');
  throw new GrapevineError('NOT_FOUND', `There is no node called ${JSON.stringify(name)}; known: ${known}.`);
}
