import { ByteReader, ByteWriter } from '@grapevine/shared/encoding/bytes.ts';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import {
  readMembers,
  readOrigin,
  readPartials,
  readPieces,
  readSegments,
  readSums,
  readVector,
  writeMembers,
  writeOrigin,
  writePartials,
  writePieces,
  writeSegments,
  writeSums,
  writeVector,
} from './fields.ts';
import { maxDatagramBytes, maxPayload } from './limits.ts';
import {
  everyOrigin,
  type MembersRequest,
  type MembersResponse,
  type NodeMessage,
  type Nudge,
  type PullRequest,
  type PullResponse,
  type Push,
} from './messages.ts';
import { attestingVersion, endorsingVersion, speaks, spokenVersions } from './version.ts';

const pullRequestType = 1;
const pullResponseType = 2;
const nudgeType = 3;
const membersRequestType = 4;
const membersResponseType = 5;
const pushType = 6;
const rootBytes = 32;
const timeBytes = 6;

const writer = new ByteWriter(maxPayload(maxDatagramBytes), 2_048);

/**
 * Encodes a message: version u8, type u8 (1 pull request, 2 pull response, 3 nudge, 4 members request, 5 members
 * response, 6 push), the body of that type, and since version 4 the attested time u48.
 *
 * Throws `DecodeError` or `RangeError` if the message is invalid or does not fit into a datagram. That is a
 * defect of the caller.
 */
export function encodeMessage(
  message: NodeMessage,
  version: number = spokenVersions.highest,
  attestedMs = 0,
): Uint8Array {
  writer.reset();
  writer.u8(version);
  switch (message.type) {
    case 'pull-request':
      writePullRequest(message);
      break;
    case 'pull-response':
      writePullResponse(message);
      break;
    case 'nudge':
      writeNudge(message, version);
      break;
    case 'members-request':
      writeMembersRequest(message);
      break;
    case 'members-response':
      writeMembersResponse(message);
      break;
    case 'push':
      writePush(message, version);
      break;
  }
  if (version >= attestingVersion) writer.u48(attestedMs);
  return writer.finish();
}

/**
 * Decodes a message. Throws only `DecodeError`, for any bytes that `encodeMessage` does not produce. Segments,
 * fragments, bitmaps and the root are views of `bytes`: copy them before reusing the buffer.
 */
export function decodeMessage(bytes: Uint8Array): NodeMessage {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (!speaks(spokenVersions, version)) {
    const { lowest, highest } = spokenVersions;
    throw new DecodeError(`Expected message version ${lowest} to ${highest}, found ${version}.`);
  }
  const message = readBody(reader, reader.u8(), version);
  if (version >= attestingVersion) reader.u48();
  reader.end();
  return message;
}

/** Returns the attested time in bytes that `decodeMessage` accepts, in milliseconds since 1970; 0 if there is none. */
export function attestedMsIn(bytes: Uint8Array): number {
  return (bytes[0] ?? 0) >= attestingVersion ? new ByteReader(bytes.subarray(-timeBytes)).u48() : 0;
}

function readBody(reader: ByteReader, type: number, version: number): NodeMessage {
  switch (type) {
    case pullRequestType:
      return readPullRequest(reader);
    case pullResponseType:
      return readPullResponse(reader);
    case nudgeType:
      return readNudge(reader, version);
    case membersRequestType:
      return readMembersRequest(reader);
    case membersResponseType:
      return readMembersResponse(reader);
    case pushType:
      return readPush(reader, version);
  }
  throw new DecodeError(`Expected a message of type 1 to 6, found ${type}.`);
}

/**
 * Pull request: requestId u32, budget u32, range { from 16, to 16 }, root 32, vector, partials, members. `from` is not
 * greater than `to`, and all origins of the vector are within the range.
 */
function writePullRequest(message: PullRequest): void {
  requireInside(message);
  if (message.root.length !== rootBytes)
    throw new RangeError(`Expected a root of 32 bytes, found ${message.root.length}.`);
  writer.u8(pullRequestType);
  writer.u32(message.requestId);
  writer.u32(message.budget);
  writeOrigin(writer, message.range.from);
  writeOrigin(writer, message.range.to);
  writer.bytes(message.root);
  writeVector(writer, message.vector);
  writePartials(writer, message.partials);
  writeMembers(writer, message.members);
}

function readPullRequest(reader: ByteReader): PullRequest {
  const message: PullRequest = {
    type: 'pull-request',
    requestId: reader.u32(),
    budget: reader.u32(),
    range: { from: readOrigin(reader), to: readOrigin(reader) },
    root: reader.bytes(rootBytes),
    vector: readVector(reader),
    partials: readPartials(reader),
    members: readMembers(reader),
  };
  requireInside(message);
  return message;
}

/** Checks the first and last origin only, because the vector is sorted. */
function requireInside({ range, vector }: PullRequest): void {
  const first = vector[0]?.origin ?? range.from;
  const last = vector.at(-1)?.origin ?? range.to;
  if (range.from > range.to || first < range.from || last > range.to) {
    throw new DecodeError(`Expected origins from ${range.from} to ${range.to}, found ${first} to ${last}.`);
  }
}

/**
 * Pull response: requestId u32, index u16, count u16, more u8 (0 or 1), vector, pieces, members. `index` is less than
 * `count`, and only datagram 0 has a vector.
 */
function writePullResponse(message: PullResponse): void {
  requireValidIndex(message);
  writer.u8(pullResponseType);
  writer.u32(message.requestId);
  writer.u16(message.index);
  writer.u16(message.count);
  writer.u8(message.more ? 1 : 0);
  writeVector(writer, message.vector);
  writePieces(writer, message.pieces);
  writeMembers(writer, message.members);
}

function readPullResponse(reader: ByteReader): PullResponse {
  const message: PullResponse = {
    type: 'pull-response',
    requestId: reader.u32(),
    index: reader.u16(),
    count: reader.u16(),
    more: readFlag(reader, 'more'),
    vector: readVector(reader),
    pieces: readPieces(reader),
    members: readMembers(reader),
  };
  requireValidIndex(message);
  return message;
}

function requireValidIndex({ index, count, vector }: PullResponse): void {
  if (index >= count) throw new DecodeError(`Expected an index below the count ${count}, found ${index}.`);
  if (index > 0 && vector.length > 0) {
    throw new DecodeError(`Expected a vector in datagram 0 only, found ${vector.length} origins in datagram ${index}.`);
  }
}

function readFlag(reader: ByteReader, name: string): boolean {
  const flag = reader.u8();
  if (flag > 1) throw new DecodeError(`Expected "${name}" to be 0 or 1, found ${flag}.`);
  return flag === 1;
}

/** Nudge: vector, recognized slots. */
function writeNudge(message: Nudge, version: number): void {
  writer.u8(nudgeType);
  writeVector(writer, message.heads);
  writeRecognizedSlots(message, version);
}

function readNudge(reader: ByteReader, version: number): Nudge {
  return { type: 'nudge', heads: readVector(reader), ...readRecognizedSlots(reader, version) };
}

/** Push: awaited u8 (0 or 1), vector, segments, recognized slots. */
function writePush(message: Push, version: number): void {
  writer.u8(pushType);
  writer.u8(message.isAwaited ? 1 : 0);
  writeVector(writer, message.heads);
  writeSegments(writer, message.segments);
  writeRecognizedSlots(message, version);
}

function readPush(reader: ByteReader, version: number): Push {
  const isAwaited = readFlag(reader, 'awaited');
  const heads = readVector(reader);
  const segments = readSegments(reader);
  return { type: 'push', isAwaited, heads, segments, ...readRecognizedSlots(reader, version) };
}

function writeRecognizedSlots({ recognizedSlots = 0n }: Nudge | Push, version: number): void {
  if (version >= endorsingVersion) writer.u64(recognizedSlots);
}

function readRecognizedSlots(reader: ByteReader, version: number): Pick<Nudge, 'recognizedSlots'> {
  const recognizedSlots = version >= endorsingVersion ? reader.u64() : 0n;
  return recognizedSlots === 0n ? {} : { recognizedSlots };
}

/** Members request: requestId u32, from 16, sums. */
function writeMembersRequest(message: MembersRequest): void {
  writer.u8(membersRequestType);
  writer.u32(message.requestId);
  writeOrigin(writer, message.from);
  writeSums(writer, message.sums);
}

function readMembersRequest(reader: ByteReader): MembersRequest {
  return { type: 'members-request', requestId: reader.u32(), from: readOrigin(reader), sums: readSums(reader) };
}

/** Members response: requestId u32, next 16 (the lowest origin if nothing is left), members. */
function writeMembersResponse({ requestId, next, members }: MembersResponse): void {
  if (next === everyOrigin.from)
    throw new DecodeError('Expected the next page of members to start above the lowest origin.');
  writer.u8(membersResponseType);
  writer.u32(requestId);
  writeOrigin(writer, next ?? everyOrigin.from);
  writeMembers(writer, members);
}

function readMembersResponse(reader: ByteReader): MembersResponse {
  const requestId = reader.u32();
  const next = readOrigin(reader);
  return {
    type: 'members-response',
    requestId,
    next: next === everyOrigin.from ? undefined : next,
    members: readMembers(reader),
  };
}
