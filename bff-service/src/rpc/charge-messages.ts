/**
 * Charges end users for the messages of a call before Connect decodes them. Connect has no hook between decompressing
 * and decoding, so compressed messages are unpacked twice.
 */
import type { DescMethod } from '@bufbuild/protobuf';
import { base64Decode } from '@bufbuild/protobuf/wire';
import {
  compressedFlag,
  encodeEnvelope,
  readAllBytes,
  transformSplitEnvelope,
  type UniversalServerRequest,
} from '@connectrpc/connect/protocol';
import { compressionBrotli, compressionGzip } from '@connectrpc/connect-node';
import { freeJsonCharacters, points, spendOnJson, spendOnValues } from '@grapevine/bff-core/quotas/parsing-points.ts';
import type { Quotas } from '@grapevine/bff-core/quotas/quotas.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { countFields } from './count-fields.ts';

export const compressions = [compressionGzip, compressionBrotli];

export interface ChargedCall {
  readonly quotas: Quotas;
  readonly identity: Identity;
  readonly method: Pick<DescMethod, 'input' | 'methodKind'>;
  readonly maxRequestBytes: number;
  readonly signal: AbortSignal;
}

interface Format {
  readonly isJson: boolean;
  readonly compression: string | null;
}

/** Charges for the message that a GET has in its URL. Throws like `chargedBody`. */
export function chargeQuery(call: ChargedCall, url: string): Promise<void> {
  const query = new URL(url).searchParams;
  const text = query.get('message') ?? '';
  const format = { isJson: query.get('encoding') === 'json', compression: query.get('compression') };
  return charge(call, query.get('base64') === '1' ? fromBase64(text) : Buffer.from(text), format);
}

function fromBase64(text: string): Uint8Array {
  try {
    return base64Decode(text);
  } catch (cause) {
    throw new GrapevineError('BAD_REQUEST', 'Expected a message in Base64, as the URL says.', { cause });
  }
}

/** Returns a body as it was sent, one message at a time. Throws `RATE_LIMITED` and `PAYLOAD_TOO_LARGE`. */
export async function* chargedBody(
  call: ChargedCall,
  header: UniversalServerRequest['header'],
  body: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const type = header.get('content-type') ?? '';
  const isJson = /json/i.test(type);
  if (!/grpc|connect/i.test(type)) {
    const message = await readAllBytes(body, call.maxRequestBytes, header.get('content-length'));
    await charge(call, message, { isJson, compression: header.get('content-encoding') });
    return yield message;
  }
  const compression = header.get(/grpc/i.test(type) ? 'grpc-encoding' : 'connect-content-encoding');
  for await (const { flags, data } of transformSplitEnvelope(call.maxRequestBytes)(body)) {
    await charge(call, data, { isJson, compression: flags & compressedFlag ? compression : null });
    yield encodeEnvelope(flags, data);
  }
}

async function charge(call: ChargedCall, sent: Uint8Array, { isJson, compression }: Format): Promise<void> {
  const { quotas, identity, method, signal } = call;
  const packing = compressions.find(({ name }) => name === compression);
  const isStreamed = method.methodKind === 'client_streaming' || method.methodKind === 'bidi_streaming';
  if (!isStreamed && packing === undefined && sent.length < freeJsonCharacters) return;
  const spendOnMessage = async (): Promise<void> =>
    await quotas.parse(identity, async (spend) => {
      if (isStreamed) spend?.(points.streamedMessage);
      const bytes = await (packing?.decompress(sent, call.maxRequestBytes) ?? Promise.resolve(sent)).catch((error) => {
        // Decompression may have failed at its very end, so the maximum size is charged.
        spend?.(call.maxRequestBytes * points.jsonCharacter);
        throw error;
      });
      if (isJson) spendOnJson(spend, new TextDecoder().decode(bytes));
      else spendOnValues(spend, bytes.length, (limit) => countFields(bytes, method.input, limit));
    });
  for (;;) {
    try {
      return await spendOnMessage();
    } catch (error) {
      // An error would end the stream, so a client that is too fast waits instead.
      if (!isStreamed || signal.aborted || !(error instanceof GrapevineError && error.code === 'RATE_LIMITED'))
        throw error;
      await pause((error.retryAfterSeconds ?? 1) * 1_000, signal);
    }
  }
}
