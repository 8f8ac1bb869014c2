import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { RequestContext } from '../request/request-context.ts';
import { encodeDetail, errorDetail, rpcStatusOf } from './grpc-error.ts';

/** Names of the statuses that the gateway uses. */
const names: Readonly<Record<number, string>> = {
  3: 'invalid_argument',
  4: 'deadline_exceeded',
  7: 'permission_denied',
  8: 'resource_exhausted',
  12: 'unimplemented',
  13: 'internal',
  14: 'unavailable',
  16: 'unauthenticated',
};

/** Returns `error` in the JSON of Connect, with the same details as errors of the service itself. */
export function connectError(error: GrapevineError, context: RequestContext): object {
  const debug = errorDetail(error, context);
  const value = encodeDetail(debug).toString('base64').replace(/=+$/, '');
  const details = [{ type: 'grapevine.v1.ErrorDetail', value, debug }];
  return { code: names[rpcStatusOf(error)], message: error.message, details };
}
