import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { EdgeRequest, Step } from '../../request/request-context.ts';
import type { LoadLimits, ShedReason } from '../load-limits.ts';

/** Random delays keep clients that were rejected at the same moment from retrying at the same moment. */
const longestRetryAfterSeconds = 3;

const explanations: Readonly<Record<ShedReason, string>> = {
  'in-flight': 'The gateway has too many open requests.',
  streams: 'The gateway has too many open streams and WebSockets (gateway.load.maxStreams).',
  cell: 'This cell has too many open requests.',
  route: 'This route has too many open requests.',
  'loop-delay': 'The gateway is overloaded.',
};

/**
 * Rejects requests during overload, before they cost much. This step runs after authentication, because it needs the
 * caller: callers take turns, and operators may exceed some limits. Checking a cached token costs only a lookup.
 */
export function shedLoad(limits: LoadLimits, random: Random): Step {
  // The errors are reused, because the stack trace of a new error would be much of the cost of a refusal.
  const refusals = new Map<string, GrapevineError>();
  const refusalFor = (reason: ShedReason): GrapevineError => {
    const retryAfterSeconds = 1 + random.below(longestRetryAfterSeconds);
    const create = () => new GrapevineError('OVERLOADED', explanations[reason], { retryAfterSeconds });
    return refusals.getOrInsertComputed(`${reason} ${retryAfterSeconds}`, create);
  };
  const enter: Step = (request, response, next) => {
    const { context } = request;
    const refusal = limits.enter(context, asksForStream(request));
    if (refusal !== undefined) return next(refusal instanceof GrapevineError ? refusal : refusalFor(refusal));
    context.load = limits;
    context.onFinished.push(() => limits.leave(context));
    if (context.upgrade === undefined) limits.slowTransfers.watch(context, response);
    next();
  };
  return (request, response, next) => {
    if (limits.pacer.mayBegin()) return enter(request, response, next);
    limits.defer(
      request.context,
      () => void enter(request, response, next),
      () => next(refusalFor('loop-delay')),
    );
  };
}

/**
 * Whether a request asks for a WebSocket, a long poll or an event stream. Whether a gRPC call is a stream shows only in
 * its response.
 */
export function asksForStream({ context, headers }: EdgeRequest): boolean {
  return (
    context.upgrade !== undefined || context.route?.config.longPoll === true || headers.accept === 'text/event-stream'
  );
}
