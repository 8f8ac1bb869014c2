import type { Random } from '@grapevine/shared/ports/random.ts';
import { decodeReceived, type Segment } from '../../../log/segment.ts';
import { unlessMalformed } from '../../../log/unless-malformed.ts';
import { Reassembly } from '../../../network/wire/fragments.ts';
import type { PartialSegment, Piece, PullResponse, Push } from '../../../network/wire/messages.ts';
import type { CheckedSegment } from '../../../store/log-store.ts';
import type { LogTips, RefusalReason } from '../commits/log-tips.ts';
import { FlowControl } from './flow-control.ts';

/**
 * Time limit for a response in milliseconds, even while datagrams keep arriving. Otherwise a peer could send slowly
 * forever.
 */
const longestPullMs = 2_000;
/**
 * Maximum number of segments that wait for their predecessor. More than one response contains would mean that something
 * is wrong.
 */
const maxEarlySegments = 256;
/**
 * Number of recent requests whose late responses are still accepted. Their pieces are valid, only their timeout has
 * passed.
 */
const recentRequests = 8;
/**
 * Number of older requests that are remembered because they had no response. Even with the shortest timeout, this many
 * requests cover 10 s, about as long as a silent peer remains a member. Only a late response can tell a long round trip
 * from a loss. Raising the timeout after each failure instead would make a lossy network several times as slow.
 */
const failedRequests = 256;

/** A request for data. Its response may come after its pull has ended. */
interface RecentRequest {
  readonly requestId: number;
  readonly peer: string;
  readonly requestedAtMs: number;
  hasResponse: boolean;
}

/** The current pull. */
interface Pull {
  readonly requestId: number;
  readonly peer: string;
  readonly isAhead: boolean;
  readonly requestedAtMs: number;
  deadlineMs: number;
  readonly received: Set<number>;
  count: number | undefined;
  /** The peer has more than fit into its response. */
  more: boolean;
  /** At least one log grew. */
  extended: boolean;
  /** A piece arrived that is stored until its other fragments or its predecessors arrive. */
  stored: boolean;
  /** An invalid or incomplete segment arrived. Pieces stored from the same response are then worthless. */
  hasInvalid: boolean;
}

/** The result of a pull. */
export interface PullEnd {
  readonly peer: string;
  /** Whether the peer responded at all. */
  readonly responded: boolean;
  readonly more: boolean;
  /** Whether the pull produced useful data. */
  readonly isUseful: boolean;
  /**
   * Whether the whole response arrived and contained nothing useful. The peer then has nothing for this node, whatever
   * it advertises.
   */
  readonly isFruitless: boolean;
}

/** The segments from one message or chunk of a peer, after verification. */
export interface ReceivedSegments {
  readonly segments: CheckedSegment[];
  /** Number of segments that this node already had. */
  known: number;
  readonly refused: RefusalReason[];
  /** Number of segments without bodies that other nodes should still have. */
  withheld: number;
}

interface PulledSegments extends ReceivedSegments {
  /** Number of segments that now wait for their predecessors. */
  early: number;
}

/** Pulls data from one peer at a time, so that hardly any segment arrives twice. */
export class Puller {
  readonly #tips: LogTips;
  readonly #reassembly = new Reassembly();
  readonly #waiting = new Map<string, { readonly segment: Segment; readonly sender: string }>();
  /**
   * Origins for which the current pull brought segments without bodies. Later segments of these logs cannot be used.
   */
  readonly #withheld = new Set<string>();
  readonly #recent: RecentRequest[] = [];
  readonly #failed: RecentRequest[] = [];
  #pull: Pull | undefined;
  readonly #flowControl = new FlowControl();
  #nextRequestId: number;

  constructor(tips: LogTips, random: Random) {
    this.#tips = tips;
    // Starts at a random number, so that a response to an earlier process at this address is not accepted.
    this.#nextRequestId = random.below(0x8000_0000);
  }

  get busy(): boolean {
    return this.#pull !== undefined;
  }

  get deadlineMs(): number {
    return this.#pull?.deadlineMs ?? Number.POSITIVE_INFINITY;
  }

  /** Whether `peer` recently delayed this node without a useful result. Other peers are preferred. */
  isSlow(peer: string, nowMs: number): boolean {
    return this.#flowControl.isSlow(peer, nowMs);
  }

  /** Whether the current pull is from a slow peer. */
  isPullSlow(nowMs: number): boolean {
    return this.#pull !== undefined && this.isSlow(this.#pull.peer, nowMs);
  }

  /** Forgets all peers that are not in `peers`. */
  retain(peers: ReadonlySet<string>): void {
    this.#flowControl.retain(peers);
  }

  /**
   * Returns an id for a request without a budget. Its response contains no pieces, so the id need not be recognised
   * later.
   */
  newsRequestId(): number {
    this.#nextRequestId = (this.#nextRequestId + 1) % 0x1_0000_0000;
    return this.#nextRequestId;
  }

  /**
   * Starts a pull from `peer`. The caller sends the request with the returned id and budget. `isAhead` tells whether
   * the peer is known to have entries that this node is missing.
   */
  begin(peer: string, isAhead: boolean, nowMs: number): { requestId: number; budget: number } {
    const requestId = this.newsRequestId();
    this.#remember({ requestId, peer, requestedAtMs: nowMs, hasResponse: false });
    const pull = {
      requestId,
      peer,
      isAhead,
      requestedAtMs: nowMs,
      deadlineMs: nowMs + this.#flowControl.timeoutMs(peer),
      received: new Set<number>(),
      count: undefined,
      more: false,
      extended: false,
      stored: false,
      hasInvalid: false,
    };
    this.#pull = pull;
    this.#withheld.clear();
    return { requestId, budget: this.#flowControl.budget(peer) };
  }

  /** Returns which fragments this node has of the segments that come next in their logs. */
  partials(): readonly PartialSegment[] {
    return this.#reassembly.partials((origin) => this.#tips.size(origin));
  }

  /**
   * Processes one datagram of a response from the peer with the origin `sender`. Ignores pieces that were not
   * requested.
   */
  receive(response: PullResponse, sender: string, nowMs: number): ReceivedSegments {
    const received = noneYet();
    const isItsRequest = ({ requestId }: RecentRequest): boolean => requestId === response.requestId;
    const request = this.#recent.find(isItsRequest) ?? this.#failed.find(isItsRequest);
    if (request === undefined) return received;
    // Late responses count too. Otherwise a timeout that is shorter than the round trip would never grow.
    if (!request.hasResponse) this.#flowControl.responded(request.peer, nowMs - request.requestedAtMs);
    request.hasResponse = true;
    const pull = this.#pull;
    if (pull?.requestId === response.requestId) {
      pull.received.add(response.index);
      pull.count = response.count;
      pull.more = response.more;
      pull.deadlineMs = Math.min(nowMs + this.#flowControl.timeoutMs(pull.peer), pull.requestedAtMs + longestPullMs);
    }
    for (const piece of response.pieces) {
      const segment = this.#segmentOf(piece);
      if (segment !== undefined) this.#accept(segment, sender, received);
    }
    if (pull !== undefined) {
      pull.extended ||= received.segments.length > 0;
      pull.stored ||= received.early > 0;
      pull.hasInvalid ||= received.refused.length + received.withheld > 0;
    }
    return received;
  }

  /**
   * Processes the segments of a push. A peer pushes only its own log, so that no other peer sends the same segments.
   */
  receivePush({ segments }: Push, sender: string): ReceivedSegments {
    const received = noneYet();
    for (const bytes of segments) {
      const segment = unlessMalformed(() => decodeReceived(bytes));
      if (segment?.origin === sender) this.#accept(segment, sender, received);
    }
    return received;
  }

  /**
   * Ends the pull if its response is complete or its timeout has passed. Returns undefined if the pull continues, or
   * there is no pull.
   */
  finish(nowMs: number): PullEnd | undefined {
    const pull = this.#pull;
    if (pull === undefined) return undefined;
    const complete = pull.received.size === pull.count;
    return complete || nowMs >= pull.deadlineMs ? this.#end(pull, complete, nowMs) : undefined;
  }

  /** Ends the current pull early if it is from a slow peer. Segments that still arrive are accepted. */
  abandonSlowPull(nowMs: number): PullEnd | undefined {
    const pull = this.#pull;
    return pull !== undefined && this.isPullSlow(nowMs) ? this.#end(pull, false, nowMs) : undefined;
  }

  /** Drops everything that depends on segments that did not reach the disk. */
  reset(): void {
    this.#waiting.clear();
    this.#pull = undefined;
  }

  #remember(request: RecentRequest): void {
    this.#recent.push(request);
    const oldest = this.#recent.length > recentRequests ? this.#recent.shift() : undefined;
    if (oldest?.hasResponse === false) this.#failed.push(oldest);
    if (this.#failed.length > failedRequests) this.#failed.shift();
  }

  #end(pull: Pull, isComplete: boolean, nowMs: number): PullEnd {
    this.#pull = undefined;
    const isUseful = pull.extended || (pull.stored && !pull.hasInvalid);
    const { peer, isAhead } = pull;
    this.#flowControl.ended(
      peer,
      { isComplete, wasAhead: isAhead, isUseful, tookMs: nowMs - pull.requestedAtMs },
      nowMs,
    );
    const responded = pull.received.size > 0;
    return { peer, responded, more: pull.more, isUseful, isFruitless: isComplete && !isUseful };
  }

  #segmentOf(piece: Piece): Segment | undefined {
    const bytes = piece.kind === 'segment' ? piece.bytes : this.#reassembly.add(piece);
    if (bytes === undefined) {
      if (this.#pull !== undefined) this.#pull.stored = true;
      return undefined;
    }
    const segment = unlessMalformed(() => decodeReceived(bytes));
    if (segment === undefined && this.#pull !== undefined) this.#pull.hasInvalid = true;
    return segment;
  }

  /** Returns whether the segment waits now and did not before. */
  #storeEarly(segment: Segment, sender: string): boolean {
    const position = `${segment.origin}:${segment.firstSeq}`;
    if (this.#waiting.size >= maxEarlySegments) this.#dropPassed();
    if (this.#waiting.size >= maxEarlySegments) return false;
    const isNew = !this.#waiting.has(position);
    this.#waiting.set(position, { segment, sender });
    return isNew;
  }

  /** Drops waiting segments that this node has received in another way. */
  #dropPassed(): void {
    for (const [position, { segment }] of this.#waiting) {
      if (segment.head.size <= this.#tips.size(segment.origin)) this.#waiting.delete(position);
    }
  }

  /** Adds `segment` to `received`, and then the segments that waited for it. */
  #accept(segment: Segment, sender: string, received: PulledSegments): void {
    const extension = this.#tips.extend(segment, sender);
    if (extension.kind === 'known') {
      received.known++;
    } else if (extension.kind === 'refused') {
      received.refused.push(extension.reason);
      // The assembled segment is not what the origin wrote, so its fragments must be requested again.
      this.#reassembly.forget(segment.origin);
    } else if (extension.kind === 'withheld' || (extension.kind === 'early' && this.#withheld.has(segment.origin))) {
      received.withheld++;
      this.#withheld.add(segment.origin);
      this.#reassembly.forget(segment.origin);
    } else if (extension.kind === 'early') {
      if (this.#storeEarly(segment, sender)) received.early++;
    } else {
      received.segments.push(extension.checked);
      const next = `${segment.origin}:${segment.head.size}`;
      const successor = this.#waiting.get(next);
      this.#waiting.delete(next);
      if (successor !== undefined) this.#accept(successor.segment, successor.sender, received);
    }
  }
}

/** Returns a result without segments. */
function noneYet(): PulledSegments {
  return { segments: [], early: 0, known: 0, refused: [], withheld: 0 };
}
