import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { ClientFrames, clientFrame, opcodes, serverFrame } from '../../http/client-frames.ts';
import { lingeringClose } from '../../http/linger.ts';
import { maxHeaderBytes } from '../../listen/protocol-errors.ts';
import type { EdgeRequest } from '../../request/request-context.ts';

/** Milliseconds until `connection_init` must have arrived. Clients may fetch their token in this time. */
const waitMs = 5_000;
/**
 * All frames up to the end of `connection_init` together may have as many bytes as the headers of a request, so the
 * longest token fits.
 */
const maxBytes = maxHeaderBytes;
/**
 * The most pings before `connection_init`. Each ping costs a write, and no rate counts pings. A socket that has sent
 * its credentials may send a burst of the same size.
 */
const maxPings = 200;

const initWithoutParams = clientFrame('{"type":"connection_init"}');
const pong = serverFrame(opcodes.text, Buffer.from('{"type":"pong"}'));

interface Init {
  readonly params: unknown;
}

/**
 * Reads an accepted WebSocket up to `connection_init`, and responds to pings. Afterwards the connection is paused, and
 * its unread bytes begin with a `connection_init` without a payload, so no upstream sees a token. Resolves with
 * undefined if the client has left. Rejects with `REQUEST_TIMEOUT`, `PAYLOAD_TOO_LARGE`, `BAD_REQUEST`, `RATE_LIMITED`,
 * or `UNAVAILABLE` when the gateway stops.
 */
export function readParams({ context, socket }: EdgeRequest, clock: Clock): Promise<Init | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<Init | undefined>();
  const frames = new ClientFrames();
  let room = maxBytes;
  let pings = 0;
  const answerPing = (frame: Buffer): void => {
    if (++pings > maxPings)
      throw new GrapevineError('RATE_LIMITED', `Expected connection_init within ${maxPings} pings.`);
    socket.write(frame);
  };
  const stopReading = (): void => {
    timer.close();
    context.endStream = undefined;
    socket.off('data', onData).off('end', onLeft).off('close', onLeft).pause();
  };
  const fail = (error: unknown): void => {
    stopReading();
    reject(error);
  };
  const leave = (lastBytes?: Buffer): void => {
    stopReading();
    lingeringClose(socket, lastBytes);
    resolve(undefined);
  };
  const onLeft = (): void => leave();
  const read = (chunk: Buffer): void => {
    frames.add(chunk.subarray(0, room));
    const beyond = chunk.subarray(room);
    room -= chunk.length;
    for (let message = frames.next(); message !== undefined; message = frames.next()) {
      const { opcode, payload } = message;
      if (opcode === opcodes.close) {
        leave(serverFrame(opcode, payload));
        return;
      }
      if (opcode === opcodes.ping) answerPing(serverFrame(opcodes.pong, payload));
      if (opcode !== opcodes.text) continue;
      const { type, payload: params }: Record<string, unknown> = Object(jsonOrUndefined(payload.toString()));
      if (type === 'connection_init') {
        stopReading();
        socket.unshift(Buffer.concat([initWithoutParams, frames.rest, beyond]));
        resolve({ params });
        return;
      }
      if (type === 'ping') answerPing(pong);
      else if (type !== 'pong') throw new GrapevineError('BAD_REQUEST', 'Expected the message connection_init.');
    }
    if (room <= 0) throw new GrapevineError('PAYLOAD_TOO_LARGE', `Expected connection_init within ${maxBytes} bytes.`);
  };
  const onData = (chunk: Buffer): void => {
    try {
      read(chunk);
    } catch (error) {
      fail(error);
    }
  };
  const timer = clock.setTimer(
    () => fail(new GrapevineError('REQUEST_TIMEOUT', `Expected connection_init within ${waitMs} ms.`)),
    waitMs,
  );
  socket.on('data', onData).on('end', onLeft).on('close', onLeft);
  context.endStream = () => fail(new GrapevineError('UNAVAILABLE', 'This gateway is stopping.'));
  if (context.isStopping) context.endStream();
  return promise;
}
