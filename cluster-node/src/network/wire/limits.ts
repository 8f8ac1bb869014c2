/**
 * Limits for everything in a datagram, each with its reason, and the sizes that a sender needs to fill a datagram
 * exactly.
 */
import { maxEntryBytes } from '@grapevine/shared/log/entry.ts';
import type { MemberDigest, PartialSegment } from './messages.ts';

/** The largest payload of a UDP datagram: 65,535 bytes minus the IPv4 and UDP headers. */
export const maxDatagramBytes = 65_507;

/** Sealed header (33 bytes) and authentication tag (16 bytes); see `seal.ts`. */
export const sealedOverheadBytes = 49;

/**
 * The size of the largest segment. It has one entry of the maximum size, about 1.04 MiB. The signed head and the length
 * fields take less than 1 KiB more.
 */
export const maxSegmentBytes = maxEntryBytes + 1_024;

/**
 * The smallest allowed fragment size, in bytes. The configuration allows datagrams as small as 576 bytes, which have
 * space for a fragment of 474 bytes. Smaller fragments would only make bitmaps larger and reassembly slower.
 */
export const minFragmentBytes = 448;

/** One bit for each fragment of the largest segment at the smallest size: about 300 bytes. */
export const maxBitmapBytes = Math.ceil(Math.ceil(maxSegmentBytes / minFragmentBytes) / 8);

/** Unfinished segments listed in a request. They take at most 524 bytes with datagrams of 1,400. */
export const maxPartials = 4;

/**
 * Segments and fragments in one datagram, or segments in a push. At most 436 fit, because a signed head alone takes
 * over 150 bytes.
 */
export const maxPieces = 512;

/** An origin (16 bytes) and its size (6 bytes). The largest datagram has space for 2,976 of them. */
export const originSizeBytes = 22;

/** A pull request without its vector, partials and members. */
export const pullRequestBytes = 84;

/** One datagram of a pull response without its vector, pieces and members. */
export const pullResponseBytes = 22;

/** A nudge without its heads. */
export const nudgeBytes = 18;

/** A push without its heads and segments. */
export const pushBytes = 21;

/** A members response without its members. */
export const membersResponseBytes = 29;

/** Member records in one datagram. Their count is one byte. */
export const maxMemberRecords = 255;

/**
 * Sums in a members request. They take 256 bytes, which fits into the smallest datagrams. With 4,096 members, each part
 * has 64.
 */
export const maxMemberSums = 64;

/** Overhead of a whole segment in a datagram of a pull response. */
export const segmentPieceBytes = 3;

/** Overhead of a segment in a push. */
export const pushedSegmentBytes = 2;

/** Overhead of a fragment in a datagram. */
export const fragmentPieceBytes = 31;

/**
 * Bytes of plaintext that fit into a datagram of `datagramBytes`. Insecure mode has space for more, but uses the same
 * limit.
 */
export function maxPayload(datagramBytes: number): number {
  return datagramBytes - sealedOverheadBytes;
}

/** Bytes of a segment that fit into a datagram with a single fragment. */
export function fragmentBytesFor(datagramBytes: number): number {
  return maxPayload(datagramBytes) - pullResponseBytes - fragmentPieceBytes;
}

export function partialBytes(partial: PartialSegment): number {
  return 26 + partial.have.length;
}

/** Names and hosts are ASCII, so each character takes one byte. */
export function memberBytes(member: MemberDigest): number {
  return 43 + member.name.length + member.udp.host.length + member.http.host.length;
}
