/** Binary messages for bff-service, as they are counted and then decoded. */
import { type DescMessage, fromBinary } from '@bufbuild/protobuf';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import {
  PublishRequestSchema,
  SubscribeRequestSchema,
} from '../../bff-service/src/generated/grapevine/v1/messages_pb.ts';
import { SendSignalRequestSchema } from '../../bff-service/src/generated/grapevine/v1/presence_pb.ts';
import { countFields } from '../../bff-service/src/rpc/count-fields.ts';
import { listOf } from './attempt.ts';
import type { WorstInput } from './worst-input.ts';

/** The fields that an end user may send in one message. */
const maxFields = 20_000;

function field(number: number, ...content: readonly Uint8Array[]): Uint8Array {
  return new BinaryWriter().tag(number, WireType.LengthDelimited).bytes(Buffer.concat(content)).finish();
}

function repeated(count: number, fieldAt: (index: number) => Uint8Array): Uint8Array {
  return Buffer.concat(listOf(count, fieldAt));
}

/** A `google.protobuf.Value` that is a list of these. */
function listValue(count: number, item: Uint8Array): Uint8Array {
  return field(6, Buffer.concat(listOf(count, () => field(1, item))));
}

function nestedLists(levels: number): Uint8Array {
  return levels === 0 ? new Uint8Array() : listValue(1, nestedLists(levels - 1));
}

function input(what: string, schema: DescMessage, size: number, bytesOf: (size: number) => Uint8Array): WorstInput {
  const prepare = (count: number) => {
    const bytes = bytesOf(count);
    return () => [countFields(bytes, schema, maxFields), fromBinary(schema, bytes)];
  };
  return { what, size, prepare };
}

const header = (i: number): Uint8Array => field(5, field(1, Buffer.from(`k${i}`)));
const signalBody = SendSignalRequestSchema.field.body.number;

export const protobufMessages: readonly WorstInput[] = [
  input('unknown fields', PublishRequestSchema, maxFields, (count) => repeated(count, () => field(99))),
  input('many headers', PublishRequestSchema, maxFields / 2, (count) => field(1, repeated(count, header))),
  input(
    'a message in many parts, each with a header and an unknown field',
    PublishRequestSchema,
    maxFields / 4,
    (count) => repeated(count, (i) => field(1, header(i), field(99))),
  ),
  input('many topics', SubscribeRequestSchema, maxFields, (count) => repeated(count, () => field(4))),
  input('a long list in a signal', SendSignalRequestSchema, maxFields, (count) =>
    field(signalBody, listValue(count, new Uint8Array())),
  ),
  input('a list in many parts in a signal', SendSignalRequestSchema, maxFields / 3, (count) =>
    repeated(count, () => field(signalBody, listValue(1, new Uint8Array()))),
  ),
  // The decoder allows 100 levels, and each list takes two.
  input('deep lists in a signal', SendSignalRequestSchema, 40, (count) => field(signalBody, nestedLists(count))),
];
