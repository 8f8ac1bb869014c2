import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import { GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type ExecutionArgs, type ExecutionResult, getOperationAST } from 'graphql';
import { isAsyncIterable, type Plugin } from 'graphql-yoga';
import type { Quotas } from '../quotas/quotas.ts';
import { fragmentsOf } from './document-limits.ts';
import { graphQLErrorOf } from './graphql-errors.ts';
import { ResultLimit, ResultSize } from './result-size.ts';
import { selectedPositions } from './selected-positions.ts';
import type { Transport } from './transport.ts';

/**
 * The size above which a query's or mutation's result is charged to an end user's quota of response bytes. The reads
 * behind a result are always charged. Aliases can repeat the data of a read, but add little to a smaller result.
 */
const countedBytes = 256 * 1024;
/** Fields whose size the author of an event chooses. */
const largeFields: ReadonlySet<string> = new Set(['body', 'headers', 'state', 'result']);
/**
 * The most positions in an event at which an end user may select one of `largeFields`. A change of presence has states
 * in two lists.
 */
const maxPositions = 3;

/**
 * Limits the bytes of a response. Also refuses at once the subscriptions of end users that repeat a large field; their
 * events are limited by `EventLimits`. List this plugin before the response cache, which serializes the result.
 */
export function useResponseSize(maxBytes: number, quotas: Quotas): Plugin<Transport> {
  return {
    onExecute: ({ args, context: { caller } }) => ({
      onExecuteDone({ result, setResult }) {
        if (isAsyncIterable(result)) return undefined;
        const size = new ResultSize(result, maxBytes);
        const limit = new ResultLimit(caller.identity, maxBytes);
        const isMutation = () => getOperationAST(args.document, args.operationName)?.operation === 'mutation';
        if (size.exceeds(limit.bytes)) {
          const advice = isMutation() ? 'The mutation was executed.' : undefined;
          return setResult(refusal(limit.refusal('a response', advice)));
        }
        if (!isEndUser(caller.identity) || !size.exceeds(countedBytes)) return undefined;
        if (isMutation()) return quotas.responseBytes.add(caller.identity.subject, size.bytes);
        // The reads of this operation were already charged about as many bytes. That charge must not cause the refusal
        // of this response.
        return quotas.responseBytes
          .take(caller.identity.subject, size.bytes, size.bytes)
          .catch((error: unknown) => setResult(refusal(toGrapevineError(error))));
      },
    }),
    onSubscribe({ args, context: { caller }, setResultAndStopExecution }) {
      const repeated = isEndUser(caller.identity) ? repeatedField(args) : undefined;
      if (repeated === undefined) return;
      const message = `Expected the field ${repeated} at most ${maxPositions} times in a subscription of an end user.`;
      setResultAndStopExecution(refusal(new GrapevineError('QUERY_TOO_COMPLEX', message)));
    },
  };
}

function refusal(error: GrapevineError): ExecutionResult {
  return { errors: [graphQLErrorOf(error)] };
}

/** Returns a large field that events would contain too often. */
function repeatedField({ document, operationName }: ExecutionArgs): string | undefined {
  const positions = selectedPositions(getOperationAST(document, operationName)?.selectionSet, fragmentsOf(document));
  return positions.entries().find(([name, count]) => largeFields.has(name) && count > maxPositions)?.[0];
}
