import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { NodeFacade } from '../../node/node-facade.ts';
import type { Handlers } from '../dispatcher.ts';

/** What other nodes ask before they prune, and after they have missed entries that are pruned. */
export function pruningHandlers(service: NodeFacade): Handlers<'pruningState' | 'holdings'> {
  const pruning = () => {
    if (service.pruning !== undefined) return service.pruning;
    throw new GrapevineError('NOT_FOUND', `Node ${service.name} takes no part in pruning.`);
  };
  return {
    pruningState: () => pruning().state(),
    holdings: ({ id: origin, from }) => pruning().holdings(origin, from),
  };
}
