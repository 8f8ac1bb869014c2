import { Code } from '@connectrpc/connect';
import { RequestLog } from '@grapevine/bff-core/http/request-log.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { Histogram, type Registry } from '@prometheus-io/client';
import type { Logger } from 'pino';
import type { RpcHandlerOptions } from './rpc-handler.ts';

/** Seconds, from responses out of memory to the longest timeout of a publish; streams take any time. */
const buckets = [0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

/** Logs every finished call, and the causes of errors that the client did not cause; records durations. */
export function observeCalls(logger: Logger, clock: Clock, registry: Registry): RpcHandlerOptions['observe'] {
  const seconds = new Histogram({
    name: 'grapevine_rpc_duration_seconds',
    help: 'Time from the arrival of a call to the end of the response; for streams, their whole duration.',
    labelNames: ['method', 'code'] as const,
    buckets,
    registers: [registry],
  });
  const requests = new RequestLog(logger, clock);
  return (method, call, request, response) => {
    requests.watch(request, response, (status, ms) => {
      const { caller, error, requestId } = call;
      const code = status === 'aborted' ? 'Canceled' : error === undefined ? 'OK' : Code[error.code];
      seconds.observe({ method, code }, ms / 1_000);
      const { cause } = error ?? {};
      if (
        status !== 'aborted' &&
        cause instanceof GrapevineError &&
        cause.status >= 500 &&
        cause.code !== 'QUEUE_FULL'
      ) {
        logger[cause.code === 'INTERNAL' ? 'error' : 'warn']({ err: cause, code: cause.code, requestId }, 'failed');
      }
      return caller?.identity.subject;
    });
  };
}
