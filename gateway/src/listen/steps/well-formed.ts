import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { isValidHost } from '@grapevine/shared/http/host-name.ts';
import type { EdgeRequest, Step } from '../../request/request-context.ts';
import { maxHeaderBytes } from '../protocol-errors.ts';

/** Maximum number of header lines in a request. Browsers send about 20. Node silently drops lines above 2,000. */
const maxHeaderLines = 100;
/** If these headers were repeated, the gateway and a service behind it could each use a different line. */
const onlyOnce = ['host', 'authorization'];

/**
 * Rejects requests that parsers may interpret differently: a repeated or invalid `Host` (RFC 9112 section 3.2), a
 * repeated `Authorization`, transfer codings other than `chunked`. The parser itself has already rejected invalid
 * syntax, conflicting lengths, and a length together with a transfer coding. The connection closes, because the end of
 * such a request, and thus everything after it, is ambiguous (RFC 9112 section 6.3).
 */
export function wellFormed(): Step {
  return (request, response, next) => {
    try {
      checkHeaderLines(request);
      checkHost(request);
      checkTransferCoding(request);
    } catch (error) {
      response.shouldKeepAlive = false;
      throw error;
    }
    next();
  };
}

function checkHost({ headers: { host }, httpVersion }: EdgeRequest): void {
  if (host === undefined ? httpVersion === '1.0' : isValidHost(host)) return;
  const found = 'The Host header is missing or is not a host name with an optional port.';
  // A client of gRPC whose target lists several addresses sends the whole list as `Host`.
  const isList = /,|%2C/i.test(host ?? '');
  const remedy = 'It names several hosts; in a gRPC client, set the option grpc.default_authority to one.';
  throw new GrapevineError('BAD_REQUEST', isList ? `${found} ${remedy}` : found);
}

function checkTransferCoding({ headers }: EdgeRequest): void {
  const coding = headers['transfer-encoding'];
  if (coding === undefined || coding.toLowerCase() === 'chunked') return;
  throw new GrapevineError('BAD_REQUEST', 'The only supported transfer coding is chunked.');
}

/** Returns the number of lines with this name. */
function linesOf(name: string, rawHeaders: readonly string[]): number {
  let lines = 0;
  for (let index = 0; index < rawHeaders.length; index += 2) {
    const found = rawHeaders[index] ?? '';
    if (found.length === name.length && found.toLowerCase() === name) lines++;
  }
  return lines;
}

function bytesOf(rawHeaders: readonly string[]): number {
  return rawHeaders.reduce((bytes, text) => bytes + text.length, 0);
}

function checkHeaderLines(request: EdgeRequest): void {
  const { rawHeaders } = request;
  if (rawHeaders.length > 2 * maxHeaderLines) {
    throw new GrapevineError(
      'HEADERS_TOO_LARGE',
      `Found ${rawHeaders.length / 2} header lines; expected at most ${maxHeaderLines}.`,
    );
  }
  // For HTTP/1.1, the parser has already limited the size of the headers.
  if (request.httpVersion === '2.0' && bytesOf(rawHeaders) > maxHeaderBytes) {
    throw new GrapevineError('HEADERS_TOO_LARGE', `The headers are larger than ${maxHeaderBytes} bytes.`);
  }
  for (const name of onlyOnce) {
    if (linesOf(name, rawHeaders) > 1) {
      throw new GrapevineError('BAD_REQUEST', `The header ${name} appears more than once.`);
    }
  }
}
