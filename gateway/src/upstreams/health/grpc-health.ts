/**
 * The health checking protocol of gRPC (`grpc.health.v1`). Both of its messages have one field, so they need no
 * protobuf library.
 */
import type { HttpRequestOptions } from '@grapevine/shared/http-client/exchange.ts';
import { grpcStatusOf } from '../engines/grpc-status.ts';
import type { ResponseStream, UpstreamResponse } from '../engines/upstream-response.ts';

/** An uncompressed message of two bytes: field 1 (`status`) is 1 (`SERVING`). */
const serving = Buffer.from([0, 0, 0, 0, 2, 0x08, 1]);

/** Returns a call of `Check`. `service` is ASCII, and shorter than 128 characters. */
export function grpcHealthRequest(service: string, headers: readonly string[]): HttpRequestOptions {
  const message = [0x0a, service.length, ...Buffer.from(service)];
  return {
    method: 'POST',
    path: '/grpc.health.v1.Health/Check',
    headers: [...headers, 'content-type', 'application/grpc'],
    body: Buffer.from([0, 0, 0, 0, message.length, ...message]),
    upgrade: false,
  };
}

/**
 * Whether the call succeeds with `SERVING`. The call is cancelled if the rest of its response takes longer than
 * `timeoutMs`.
 */
export async function isServing({ headers, body, trailers }: UpstreamResponse, timeoutMs: number): Promise<boolean> {
  const whole = 'pipeTo' in body ? await readToEnd(body, timeoutMs) : { body, trailers };
  return Buffer.isBuffer(whole?.body) && whole.body.equals(serving) && grpcStatusOf(headers, whole.trailers) === '0';
}

/** Returns undefined if the stream breaks off, is late, or is longer than the expected message. */
function readToEnd(
  stream: ResponseStream,
  timeoutMs: number,
): Promise<Pick<UpstreamResponse, 'body' | 'trailers'> | undefined> {
  return new Promise((resolve) => {
    let body = Buffer.alloc(0);
    const abort = (): void => {
      clearTimeout(timer);
      stream.cancel();
      resolve(undefined);
    };
    const timer = setTimeout(abort, timeoutMs).unref();
    stream.pipeTo({
      write: (chunk) => {
        body = Buffer.concat([body, chunk]);
        if (body.length > serving.length) abort();
        return true;
      },
      end: (trailers) => {
        clearTimeout(timer);
        resolve({ body, trailers });
      },
      abort,
    });
  });
}
