import { requestIdHeader, requestIdOf } from '@grapevine/shared/http/problem-handler.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { addressOf } from '../../limit/address-key.ts';
import type { Step } from '../../request/request-context.ts';

const idBytes = 16;
/**
 * Ids made from one batch of random bytes. Asking the system for each id would cost more than the rest of this step.
 */
const idsPerBatch = 256;

/**
 * Gives every request the id under which all processes log it: a valid id from the client, else its trace id, else a
 * random id.
 */
export function requestId(random: Random): Step {
  let randomHex = '';
  let offset = 0;
  const freshId = (): string => {
    if (offset === randomHex.length) {
      randomHex = Buffer.from(random.bytes(idBytes * idsPerBatch)).toString('hex');
      offset = 0;
    }
    offset += 2 * idBytes;
    return randomHex.slice(offset - 2 * idBytes, offset);
  };
  return (request, _response, next) => {
    const { context } = request;
    context.requestId = requestIdOf(request) ?? context.traceId ?? freshId();
    context.address = addressOf(request.socket.remoteAddress);
    // Code that has only the request reads the id from its headers.
    request.headers[requestIdHeader] = context.requestId;
    context.setResponseHeader(requestIdHeader, context.requestId);
    next();
  };
}
