import type { Shares } from '@grapevine/shared/bff/shares/shares.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { isEndUser } from '@grapevine/shared/shares/end-user.ts';
import { type ExecutionArgs, type ExecutionResult, getOperationAST } from 'graphql';
import { isAsyncIterable, type Plugin } from 'graphql-yoga';
import type { GraphContext } from '../graphql/graph-context.ts';
import { graphQLErrorOf } from '../graphql/graphql-errors.ts';
import { fragmentsOf } from './document-limits.ts';
import { selectedPlaces } from './selected-places.ts';

/** Bytes of JSON for one character: `\u0000`. */
const mostBytesPerCharacter = 6;
/** Smaller results are not counted towards a share again: their reads were, and aliases cannot have added much. */
const countedBytes = 256 * 1024;
/** Fields whose size the author of an event chooses. */
const largeFields: ReadonlySet<string> = new Set(['body', 'headers', 'state', 'result']);
/**
 * Places in an event at which an end user may select one of `largeFields`. A change of presence has states in two
 * lists.
 */
const maxPlaces = 3;

/**
 * Limits the bytes of a response, which the cost of an operation does not show. A result is measured before it is
 * serialized: until then, aliases share their texts. List it before the response cache, which serializes.
 */
export function useResponseSize(maxBytes: number, shares: Shares): Plugin<GraphContext> {
  return {
    onExecute: ({ args, context: { caller } }) => ({
      onExecuteDone({ result, setResult }) {
        if (isAsyncIterable(result)) return undefined;
        const isShared = isEndUser(caller.identity);
        const most = isShared ? Math.min(maxBytes, limits.endUserResponseBytes) : maxBytes;
        const characters = sizeOf(result.data, most, (text) => text.length);
        const isSmall = characters * mostBytesPerCharacter <= (isShared ? countedBytes : most);
        if (isSmall) return undefined;
        const bytes = sizeOf(result.data, most, (text) => Buffer.byteLength(JSON.stringify(text)));
        const isMutation = getOperationAST(args.document, args.operationName)?.operation === 'mutation';
        if (bytes > most) return setResult(refusal(tooLarge(most, isShared, isMutation)));
        if (!isShared || bytes < countedBytes) return undefined;
        if (isMutation) return shares.responseBytes.add(caller.identity.subject, bytes);
        return shares.responseBytes
          .take(caller.identity.subject, bytes)
          .catch((error: unknown) => setResult(refusal(toGrapevineError(error))));
      },
    }),
    onSubscribe({ args, context: { caller }, setResultAndStopExecution }) {
      const repeated = isEndUser(caller.identity) ? repeatedField(args) : undefined;
      if (repeated === undefined) return;
      const message = `Expected the field ${repeated} at most ${maxPlaces} times in a subscription of an end user.`;
      setResultAndStopExecution(refusal(new GrapevineError('QUERY_TOO_COMPLEX', message)));
    },
  };
}

function refusal(error: GrapevineError): ExecutionResult {
  return { errors: [graphQLErrorOf(error)] };
}

function tooLarge(most: number, isShared: boolean, isMutation: boolean): GrapevineError {
  const limit = isShared ? 'the limit for end users' : 'bffWeb.maxResponseBytes';
  const advice = isMutation ? 'The mutation was executed.' : 'Request fewer items or aliases.';
  return new GrapevineError('QUERY_TOO_COMPLEX', `Expected a response of at most ${most} bytes (${limit}). ${advice}`);
}

/** Returns about the size of a value as JSON. Stops counting above `most`. */
function sizeOf(data: unknown, most: number, sizeOfText: (text: string) => number): number {
  let size = 0;
  const open = [data];
  while (open.length > 0 && size <= most) {
    const value = open.pop();
    size += typeof value === 'string' ? sizeOfText(value) : 4;
    if (typeof value !== 'object' || value === null) continue;
    if (Array.isArray(value)) for (const item of value) open.push(item);
    else {
      for (const name in value) {
        size += name.length + 4;
        open.push((value as Record<string, unknown>)[name]);
      }
    }
  }
  return size;
}

/** Returns a large field that events would contain too often. */
function repeatedField({ document, operationName }: ExecutionArgs): string | undefined {
  const places = selectedPlaces(getOperationAST(document, operationName)?.selectionSet, fragmentsOf(document));
  return places.entries().find(([name, count]) => largeFields.has(name) && count > maxPlaces)?.[0];
}
