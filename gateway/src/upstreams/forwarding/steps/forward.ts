import type { IncomingHttpHeaders } from 'node:http';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Step } from '../../../request/request-context.ts';
import { ClientDisconnected } from '../../engines/failures.ts';
import { readBody } from '../../engines/request-body.ts';
import { isBackpressure } from '../../health/partial-failure.ts';
import { deliverInterim, deliverResponse } from '../deliver-response.ts';
import type { Forwarder } from '../forwarder.ts';
import { awaitLongPoll } from '../long-poll.ts';
import { chargeCost } from '../response-cost.ts';

/**
 * Forwards the request with the caller's signed identity to an instance of its route's upstream, and the response to
 * the client.
 */
export function forward(forwarder: Forwarder, clock: Clock): Step {
  return async (request, response) => {
    const { context } = request;
    if (request.socket.destroyed) return;
    try {
      const reading = readBody(request, context.maxBodyBytes);
      // Most requests have no body. Each `await` costs about as much as a whole step.
      const body = reading instanceof Promise ? await reading : reading;
      if (context.finished) return;
      const onInterim = (status: number, headers: IncomingHttpHeaders): void =>
        deliverInterim(status, headers, request, response);
      const forwarding = forwarder.forward(request, body, onInterim);
      const { exchange } = forwarding;
      context.onFinished.push(() => exchange.cancel());
      context.tried = exchange.tried;
      context.sentMs = clock.monotonicMs();
      const upstreamResponse = await (exchange.options.isLongPoll
        ? awaitLongPoll(request, response, forwarding.response)
        : forwarding.response);
      context.responseStartedMs = clock.monotonicMs();
      context.isBackpressure = isBackpressure(upstreamResponse);
      const charging = chargeCost(upstreamResponse, context);
      if (charging !== undefined) await charging;
      for (const listener of context.onResponse) listener(upstreamResponse);
      deliverResponse(upstreamResponse, request, response);
    } catch (error) {
      if (!(error instanceof ClientDisconnected)) throw error;
    }
  };
}
