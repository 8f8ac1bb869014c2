import type { Step } from '../../request/request-context.ts';
import { announcedBytes, tooLarge } from '../body-size.ts';

/**
 * Rejects a body whose announced length exceeds the limit of its route, or else `maxBytes`, before reading it. A
 * chunked body has no announced length and is counted while it is forwarded.
 */
export function bodyLimit(maxBytes: number): Step {
  return (request, _response, next) => {
    const { context } = request;
    context.maxBodyBytes = context.verdict?.maxBodyBytes(maxBytes) ?? maxBytes;
    if (announcedBytes(request) > context.maxBodyBytes) throw tooLarge(context.maxBodyBytes);
    next();
  };
}
