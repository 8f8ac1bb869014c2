import type { StreamInfo } from '@nats-io/jetstream';
import type { Copied, Source, SourcePosition, Start } from '../incoming/source.ts';
import { type NatsStream, nanosOf, placeOf, placePrefix } from './nats-stream.ts';

type Beginning = Pick<Source, 'start' | 'isRenumbered'>;

const anotherStream: Beginning = { start: { position: '0' }, isRenumbered: true };

/**
 * Returns where a route begins in a stream. A position is a sequence number, and its mark the time of that message in
 * nanoseconds.
 */
export async function beginningOf(start: Start, stream: NatsStream, info: StreamInfo): Promise<Beginning> {
  if (start === 'all') return { start: { position: '0' }, isRenumbered: false };
  if (start !== 'new' && !(start instanceof Date)) return resume(start, stream, info);
  const seq = start === 'new' ? info.state.last_seq : await stream.sequenceBefore(nanosOf(start), info);
  return { start: await positionAt(seq, stream), isRenumbered: false };
}

async function resume({ place, position, mark }: Copied, stream: NatsStream, info: StreamInfo): Promise<Beginning> {
  if (!place.startsWith(placePrefix(stream.name))) return anotherStream;
  const copied = Number(position);
  const found = await positionAt(copied, stream);
  if (mark !== undefined && found.mark === mark) return { start: found, isRenumbered: false };
  if (place !== placeOf(info) && !hasOlderMessages(info)) return anotherStream;
  // The message was removed, or the stream has lost its end. In both cases, exactly the messages with a later time are
  // new.
  const beforeNew = mark === undefined ? info.state.last_seq : await stream.sequenceBefore(BigInt(mark) + 1n, info);
  const seq = Math.min(copied, beforeNew);
  const start = await positionAt(seq, stream);
  return { start: { ...start, mark: start.mark ?? mark }, isRenumbered: seq < copied };
}

async function positionAt(seq: number, stream: NatsStream): Promise<SourcePosition> {
  const message = await stream.messageAt(seq);
  return { position: String(seq), mark: message && String(nanosOf(message.timestamp)) };
}

/** Whether the stream has messages from before its creation: it was edited or restored, not replaced. */
function hasOlderMessages({ created, state }: StreamInfo): boolean {
  return state.messages > 0 && nanosOf(state.first_ts) < nanosOf(created);
}
