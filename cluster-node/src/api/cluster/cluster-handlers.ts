import type { Member } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Handlers } from '../dispatcher.ts';
import { type CompareOptions, compareWith } from './compare-with.ts';
import { requireMember } from './require-member.ts';

/** Returns the handlers for operators' requests about the cluster, and for the comparisons between nodes. */
export function clusterHandlers(
  options: CompareOptions,
): Handlers<'members' | 'forks' | 'compare' | 'repair' | 'forget' | 'pruningState' | 'holdings'> {
  const { service } = options;
  return {
    members: () => service.membership(),
    forks: () => ({ forks: [...service.forks()] }),
    compare: ({ peer }) => compareWith(requireMember(service, peer), options),
    // Other nodes call these two operations before they destroy anything, and when they compare their messages.
    pruningState: () => service.comparison.state(),
    holdings: ({ id: origin, from }) => service.comparison.holdings(origin, from),
    repair(request) {
      if (request.origin !== undefined && service.head(request.origin) === undefined) {
        throw new GrapevineError('NOT_FOUND', `Node ${service.name} has no entries of origin ${request.origin}.`);
      }
      for (const field of ['from', 'adopt'] as const) {
        const member = request[field];
        if (member === service.name) {
          throw new GrapevineError('INVALID_ARGUMENT', `request: ${field}: ${member} cannot be repaired from itself.`);
        }
        if (member !== undefined) requireMember(service, member);
      }
      return service.repair(request);
    },
    async forget({ node, dryRun }) {
      const { name, origin, state } = service.unlistedMember(node) ?? requireMember(service, node);
      requireGone({ name, state }, service.name);
      const missing = [...service.missingFrom(origin)];
      if (!dryRun) await service.forget(name);
      return { node: service.name, member: { name, origin, state }, missing };
    },
  };
}

function requireGone({ name, state }: Pick<Member, 'name' | 'state'>, observer: string): void {
  if (state === 'dead' || state === 'left') return;
  const found =
    name === observer
      ? 'it has responded to this request'
      : state === 'alive'
        ? `it responds to ${observer}`
        : `it stopped responding to ${observer} a moment ago, and may return`;
  throw new GrapevineError('NODE_ALIVE', `Node ${name} does not count as dead: ${found}.`);
}
