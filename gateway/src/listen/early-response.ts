import type { ServerResponse } from 'node:http';
import { lingeringClose } from '../http/linger.ts';
import { announcedBytes } from '../limit/body-size.ts';
import type { EdgeRequest } from '../request/request-context.ts';
import { afterUpload } from './after-upload.ts';

/**
 * Lets the client receive a response although its request has not arrived completely. Call it before the head of the
 * response is written.
 */
export function prepareEarlyResponse(request: EdgeRequest, response: Pick<ServerResponse, 'shouldKeepAlive'>): void {
  if (!request.hasOpenBody && announcedBytes(request) === 0) return;
  const { headers, socket } = request;
  // After the body of such a request, Node's parser drops the next request if both arrive together.
  if (headers.upgrade !== undefined) response.shouldKeepAlive = false;
  // Node calls it after the last response. Its own method closes the connection with unread data, which resets it.
  socket.destroySoon = () => {
    const close = (): void => {
      if (socket.destroyed) return;
      // What follows is not a request any more.
      socket.removeAllListeners('data');
      lingeringClose(socket);
    };
    if (request.complete) close();
    else afterUpload(request.body, close);
  };
}
