import type { VersionRange } from './version.ts';

/** The kinds of messages that nodes exchange over UDP. Only responses to pulls and pushes contain segments. */
export type NodeMessage = PullRequest | PullResponse | Nudge | MembersRequest | MembersResponse | Push;

/** Asks a peer for the segments that the requester is missing, and tells the peer what the requester has. */
export interface PullRequest {
  readonly type: 'pull-request';
  /** Chosen by the requester and repeated in the response. u32. */
  readonly requestId: number;
  /**
   * Bytes of segments that the requester can accept now. With 0, the response contains no segments, only log sizes and
   * members. u32.
   */
  readonly budget: number;
  /**
   * The origins that this request covers. An origin in this range that is missing from `vector` has size 0; the request
   * says nothing about origins outside. If the vector fits into one datagram, the range is `everyOrigin`.
   */
  readonly range: OriginRange;
  /** Number of flushed entries per origin, sorted by origin. All origins are within `range`. */
  readonly vector: readonly OriginSize[];
  /**
   * Root over all heads of the requester, 32 bytes. If the roots are equal, the exchange ends even if the vector did
   * not fit.
   */
  readonly root: Uint8Array;
  /**
   * For each log's next segment: the fragments that the requester already has. The peer sends only the other fragments.
   */
  readonly partials: readonly PartialSegment[];
  /** Sorted by name. */
  readonly members: readonly MemberDigest[];
}

/** Lower and upper bound, inclusive, 32 lower-case hexadecimal digits each. */
export interface OriginRange {
  readonly from: string;
  readonly to: string;
}

export const everyOrigin: OriginRange = { from: '0'.repeat(32), to: 'f'.repeat(32) };

export interface OriginSize {
  /** 32 lower-case hexadecimal digits. */
  readonly origin: string;
  /** Number of entries. u48. */
  readonly size: number;
}

export interface PartialSegment {
  readonly origin: string;
  /** u48. */
  readonly firstSeq: number;
  /** Payload bytes of every fragment but the last. u16. */
  readonly fragmentBytes: number;
  /**
   * Bit i, starting from the highest bit of byte 0, is set if fragment i was received. 1 to `maxBitmapBytes` bytes; the
   * last byte is not zero.
   */
  readonly have: Uint8Array;
}

/** One datagram of the response to a `PullRequest`. */
export interface PullResponse {
  readonly type: 'pull-response';
  readonly requestId: number;
  /** Position of this datagram in the response, from 0, and the number of its datagrams, at least 1. u16. */
  readonly index: number;
  readonly count: number;
  /** Whether the responder has more segments than the budget allowed. */
  readonly more: boolean;
  /** The sizes of logs of which the responder has more than the requester, sorted by origin. Only in datagram 0. */
  readonly vector: readonly OriginSize[];
  readonly pieces: readonly Piece[];
  /** Sorted by name. */
  readonly members: readonly MemberDigest[];
}

/** A whole segment, or a part of a segment that does not fit into a datagram. */
export type Piece = SegmentPiece | FragmentPiece;

export interface SegmentPiece {
  readonly kind: 'segment';
  readonly bytes: Uint8Array;
}

export interface FragmentPiece {
  readonly kind: 'fragment';
  readonly origin: string;
  readonly firstSeq: number;
  /** Length of the whole segment. u32. */
  readonly segmentBytes: number;
  /** Payload bytes of every fragment but the last. u16. */
  readonly fragmentBytes: number;
  /** Position of `bytes` in the segment: a multiple of `fragmentBytes`. */
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** Announces the sizes of the sender's logs. Sent after a commit and after receiving new entries. */
export interface Nudge {
  readonly type: 'nudge';
  /** Sorted by origin. */
  readonly heads: readonly OriginSize[];
  /**
   * Bit i, from the lowest, is set if the sender is a voter that recognizes the receiver as the owner of slot i. Absent
   * instead of 0. u64, since version 4.
   */
  readonly recognizedSlots?: bigint;
}

/**
 * A nudge that includes the newest segments of the sender's own log, for a peer that has everything before them. It
 * saves that peer a pull. Since version 2.
 */
export interface Push extends Omit<Nudge, 'type'> {
  readonly type: 'push';
  /** At least one, in order. */
  readonly segments: readonly Uint8Array[];
  /**
   * Whether a publish waits for the acknowledgement. Otherwise the acknowledgement may wait to be merged with later
   * acknowledgements.
   */
  readonly isAwaited: boolean;
}

/** Asks for records of members that the requester may be missing, by comparing sums over parts of the member lists. */
export interface MembersRequest {
  readonly type: 'members-request';
  /** Chosen by the requester and repeated in the response. u32. */
  readonly requestId: number;
  /** The request only covers origins from this origin on. */
  readonly from: string;
  /**
   * One sum (see `member-sums.ts`, u32) for each part of the member list. The list has 1, 2, 4 … 64 parts, divided
   * by the first bits of the origin. Equal sums mean that the parts contain the same members.
   */
  readonly sums: readonly number[];
}

/** The response to a `MembersRequest`: records from the parts that differ, as many as fit into one datagram. */
export interface MembersResponse {
  readonly type: 'members-response';
  readonly requestId: number;
  /** The origin at which the next request starts; undefined if nothing is left. Never the lowest possible origin. */
  readonly next: string | undefined;
  /** Sorted by name. */
  readonly members: readonly MemberDigest[];
}

export interface Address {
  /** IP address or host name, without brackets. */
  readonly host: string;
  readonly port: number;
}

export interface MemberDigest {
  readonly name: string;
  readonly origin: string;
  /** Time of the member's last start, in milliseconds. Greater than at any earlier start. u48. */
  readonly bootEpoch: number;
  /** Starts at 0. The member itself raises it to refute a suspicion. u32. */
  readonly incarnation: number;
  /** The member itself raises it in every interval. u48. */
  readonly heartbeat: number;
  readonly state: 'alive' | 'suspect' | 'dead' | 'left';
  /** Protocol versions that the member supports. */
  readonly versions: VersionRange;
  readonly udp: Address;
  readonly http: Address;
  /** Whether its HTTP API requires TLS. */
  readonly tls: boolean;
  /** Whether the member streams missing segments, stands still, or is a slow voter. Calls should go to other nodes. */
  readonly catchingUp: boolean;
}
