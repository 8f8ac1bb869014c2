import { type Server, STATUS_CODES } from 'node:http';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { problemHeaders, problemOf } from '@grapevine/shared/contracts/problem.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { notEncoded } from '@grapevine/shared/routes/request-target.ts';
import type { Logger } from 'pino';
import { lingeringClose } from '../http/linger.ts';
import { keepsUploading } from '../limit/upload-progress.ts';
import type { Http1Request, Http1Response } from './http1-exchange.ts';
import type { Pipelining } from './steps/pipelining.ts';

/**
 * All headers of one request together. This is Node's default, set explicitly because the error message contains it.
 */
export const maxHeaderBytes = 16 * 1024;

/** The server for clients. */
export type EdgeServer = Server<typeof Http1Request, typeof Http1Response>;

/**
 * Responds to errors that Node reports outside the request handler: invalid syntax, headers that are too large, senders
 * that are too slow, and CONNECT. The client gets a problem document and the connection is closed. If a response has
 * already started, the connection is closed without a problem document.
 */
export function handleProtocolErrors(server: EdgeServer, pipelining: Pipelining, logger: Logger): void {
  const refused = new WeakSet<Duplex>();
  const refuse = (error: NodeJS.ErrnoException, socket: Duplex): void => {
    // The parser reports another error for every byte that arrives while the response is being sent.
    if (refused.has(socket)) return;
    refused.add(socket);
    // The client has only gone away.
    if (error.code === 'ECONNRESET' || error.code === 'EPIPE') return void socket.destroy();
    // Clients open connections in advance, and would mistake an error for the response to their first request.
    if (socket instanceof Socket && socket.bytesRead === 0) return void socket.destroy();
    const problem = errorFor(error);
    const current = pipelining.latest(socket);
    if (current !== undefined) current.request.context.errorCode = problem.code;
    const cannotRespond = current !== undefined && (!current.started || current.response.headersSent);
    logger.debug({ code: problem.code, reason: error.code }, 'a connection broke the protocol');
    if (cannotRespond || !socket.writable) socket.destroy();
    else sendError(socket, problem);
  };
  server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
    const request = error.code === 'ERR_HTTP_REQUEST_TIMEOUT' ? pipelining.latest(socket)?.request : undefined;
    if (request === undefined || request.complete) return refuse(error, socket);
    // Node reports the timeout of a request only once.
    const check = (): void => {
      if (request.complete || socket.destroyed) return;
      if (!keepsUploading(request, server.requestTimeout)) return void refuse(error, socket);
      // After a stall of the event loop, `setImmediate` lets the process read waiting data before the check.
      timer = setTimeout(() => setImmediate(check), server.requestTimeout);
    };
    let timer: NodeJS.Timeout | undefined;
    const stop = (): void => clearTimeout(timer);
    socket.once('close', stop);
    request.body.once('end', () => socket.off('close', stop)).once('end', stop);
    check();
  });
  server.on('connect', (_request, socket) => {
    sendError(socket, new GrapevineError('METHOD_NOT_ALLOWED', 'The gateway does not support CONNECT.'));
  });
}

function errorFor(error: NodeJS.ErrnoException): GrapevineError {
  switch (error.code) {
    case 'HPE_HEADER_OVERFLOW':
      return new GrapevineError('HEADERS_TOO_LARGE', `The headers are larger than ${maxHeaderBytes} bytes.`);
    case 'HPE_CHUNK_EXTENSIONS_OVERFLOW':
      return new GrapevineError('PAYLOAD_TOO_LARGE', 'The extensions of the chunked body are too large.');
    case 'HPE_INVALID_URL':
    // After a space, the parser expects the version of HTTP.
    case 'HPE_INVALID_CONSTANT':
      return notEncoded();
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return new GrapevineError('REQUEST_TIMEOUT', 'The request did not arrive completely within the time allowed.');
    default:
      return new GrapevineError('BAD_REQUEST', 'This is not a well-formed HTTP/1.1 request.');
  }
}

/** Writes a whole response to a socket that has no response object, and closes it. */
function sendError(socket: Duplex, error: GrapevineError): void {
  const body = JSON.stringify(problemOf(error));
  const headers = { ...problemHeaders(error), 'content-length': Buffer.byteLength(body), connection: 'close' };
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  // If the parser got the rest of a late request, that request would be executed although its client has received an
  // error.
  socket.removeAllListeners('data');
  lingeringClose(socket, `HTTP/1.1 ${error.status} ${STATUS_CODES[error.status]}\r\n${lines.join('')}\r\n${body}`);
}
