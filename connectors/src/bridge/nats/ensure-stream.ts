import { JetStreamApiCodes, JetStreamApiError, type StreamInfo } from '@nats-io/jetstream';
import type { NatsStream } from './nats-stream.ts';
import { covers } from './subjects.ts';

/** Marks the streams to which a bridge may add subjects. */
const description = 'Created by the Grapevine bridge';

/**
 * Creates the stream with these subjects if no stream has its name. If a bridge has created the stream, adds the
 * missing subjects. Two concurrent calls can undo each other's change, so call this again if no stream takes a message.
 */
export async function ensureStream(stream: NatsStream, subjects: readonly string[]): Promise<StreamInfo> {
  const { streams } = stream.manager;
  const info = await stream.info().catch((error: unknown) => {
    if (!(error instanceof JetStreamApiError && error.code === JetStreamApiCodes.StreamNotFound)) throw error;
    return streams.add({ name: stream.name, description, subjects: [...subjects] });
  });
  const present = info.config.subjects ?? [];
  const missing = subjects.filter((subject) => !present.some((one) => covers(one, subject)));
  if (missing.length === 0 || !isCreatedByBridge(info)) return info;
  const kept = present.filter((one) => !missing.some((subject) => covers(subject, one)));
  return streams.update(stream.name, { subjects: [...kept, ...missing] });
}

/**
 * Release 0.2.0 wrote no description. For patterns such as `orders-*`, it wrote a subject in which the star is no
 * wildcard.
 */
function isCreatedByBridge({ config }: StreamInfo): boolean {
  return config.description === description || (config.subjects ?? []).some((subject) => /[^.]\*/.test(subject));
}
