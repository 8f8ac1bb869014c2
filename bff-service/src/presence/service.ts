import { fromJson, type JsonValue, toJson } from '@bufbuild/protobuf';
import { type Value, ValueSchema } from '@bufbuild/protobuf/wkt';
import type { HandlerContext, ServiceImpl } from '@connectrpc/connect';
import { withReadTimeout } from '@grapevine/bff-core/cluster-client/streams/read-timeout.ts';
import type { Reader } from '@grapevine/bff-core/cluster-client/streams/reader.ts';
import type { Presence } from '@grapevine/bff-core/presence/presence.ts';
import type { Member } from '@grapevine/bff-core/presence/shown-members.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Presence as PresenceService } from '../generated/grapevine/v1/presence_pb.ts';
import type { StreamPorts } from '../messages/stream-ports.ts';
import { callerOf, cutterOf } from '../rpc/rpc-call.ts';

type Ports = Pick<StreamPorts, 'closing' | 'heartbeatMs' | 'slowReaderMs'> & { readonly presence: Presence };

/** The methods of `grapevine.v1.Presence`. */
export function presenceService(ports: Ports): ServiceImpl<typeof PresenceService> {
  const { presence, slowReaderMs: readTimeoutMs } = ports;
  const stream = <Item>(context: HandlerContext, reader: Reader<Item>, heartbeat: (last: Item) => Item) =>
    withReadTimeout(withHeartbeats(ports, reader, heartbeat), { readTimeoutMs, cut: cutterOf(context) });
  return {
    async sendSignal({ topic, body }, context) {
      await presence.signal(callerOf(context, 'publish'), topic, jsonOf(body, 'body'));
      return {};
    },
    async *watchSignals({ topic }, context) {
      const reader = await presence.signals(callerOf(context, 'readPage'), topic);
      for await (const signals of stream(context, reader, () => [])) {
        yield { signals: signals.map((signal) => ({ ...signal, body: protobufOf(signal.body) })) };
      }
    },
    async *join({ topic, session, state }, context) {
      const request = { topic, session, state: jsonOf(state, 'state') };
      const reader = await presence.join(callerOf(context, 'publish'), request);
      for await (const member of stream(context, reader, (last) => last)) yield { member: memberView(member) };
    },
    async *watchMembers({ topic }, context) {
      const reader = await presence.changes(callerOf(context, 'readPage'), topic);
      const noChange = { joined: [], updated: [], left: [], isWholeList: false };
      const changes = stream(context, reader, ({ count }) => ({ ...noChange, count }));
      for await (const { joined, updated, left, count } of changes) {
        yield { joined: joined.map(memberView), updated: updated.map(memberView), left: [...left], count };
      }
    },
  };
}

/**
 * Returns the items of a reader, whose first item comes at once, and heartbeats while there are none. Throws
 * `UNAVAILABLE` when the service stops.
 */
async function* withHeartbeats<Item>(
  { closing, heartbeatMs }: Ports,
  reader: Reader<Item>,
  heartbeat: (last: Item) => Item,
): AsyncGenerator<Item, void, undefined> {
  closing.addEventListener('abort', reader.end);
  try {
    for (let last: Item | undefined; !closing.aborted;) {
      const step = await reader.nextWithin(heartbeatMs);
      if (step?.done === true) break;
      last = step === undefined ? last && heartbeat(last) : step.value;
      if (last !== undefined) yield last;
    }
  } finally {
    closing.removeEventListener('abort', reader.end);
    reader.end();
  }
  if (closing.aborted) throw new GrapevineError('UNAVAILABLE', 'This instance is stopping. Call again.');
}

function memberView({ id, author, state }: Member) {
  return { id, author, state: protobufOf(state) };
}

/** Bodies and states have been parsed from JSON. */
function protobufOf(json: unknown): Value {
  return fromJson(ValueSchema, json as JsonValue);
}

/** Throws `INVALID_ARGUMENT` for what JSON cannot represent, such as NaN. */
function jsonOf(value: Value | undefined, name: string): JsonValue {
  try {
    return value === undefined ? null : toJson(ValueSchema, value);
  } catch (cause) {
    throw new GrapevineError('INVALID_ARGUMENT', `${name}: expected a value that JSON can represent.`, { cause });
  }
}
