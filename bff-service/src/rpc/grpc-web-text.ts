import { Code, ConnectError } from '@connectrpc/connect';
import type { UniversalServerRequest, UniversalServerResponse } from '@connectrpc/connect/protocol';

type Handler = (request: UniversalServerRequest) => Promise<UniversalServerResponse>;

const textType = /^application\/grpc-web-text(?=$|[+;\s])/i;
/**
 * The most padded Base64 parts in one request. The number is limited because each part is decoded separately. A
 * gRPC-Web request has one message, which clients write in one or two parts.
 */
const maxPaddings = 1_000;

/**
 * Adds `application/grpc-web-text` to a handler: gRPC-Web with both bodies in Base64. The library of Connect does not
 * support this format, and the package grpc-web reads streams in no other format.
 */
export function withGrpcWebText(handle: Handler): Handler {
  return async (request) => {
    const type = request.header.get('content-type') ?? '';
    if (!textType.test(type)) return handle(request);
    request.header.set('content-type', type.replace(textType, 'application/grpc-web'));
    const response = await handle({ ...request, body: decoded(request.body as AsyncIterable<Uint8Array>) });
    if (response.body === undefined) return response;
    const header = new Headers(response.header);
    header.set('content-type', type);
    return { ...response, header, body: encoded(response.body) };
  };
}

/** Senders pad each part that they write, so padding can also be in the middle. */
async function* decoded(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  let rest = '';
  let paddings = 0;
  for await (const chunk of chunks) {
    const text = rest + Buffer.from(chunk).toString('latin1').replace(/\s+/g, '');
    const end = text.length - (text.length % 4);
    rest = text.slice(end);
    const parts = text.slice(0, end).split(/(?<==)(?!=)/, maxPaddings + 2);
    paddings += Math.max(0, parts.length - 1);
    if (paddings > maxPaddings) {
      throw new ConnectError(`Expected at most ${maxPaddings} padded parts of Base64.`, Code.InvalidArgument);
    }
    yield Buffer.concat(parts.map(bytesOf));
  }
  yield bytesOf(rest);
}

function bytesOf(base64: string): Uint8Array {
  try {
    return Uint8Array.fromBase64(base64);
  } catch {
    throw new ConnectError('Expected a body in Base64, as its content type says.', Code.InvalidArgument);
  }
}

async function* encoded(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const chunk of chunks) yield Buffer.from(chunk.toBase64());
}
