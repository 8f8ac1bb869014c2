import type { LogPosition } from '../../log/log-position.ts';
import type { Segment } from '../../log/segment.ts';
import type { Address, MemberDigest, NodeMessage } from '../../network/wire/messages.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import type { RefusalReason } from './commits/log-tips.ts';
import type { Placement, PublishOrder } from './commits/writer.ts';

/** Messages that this node has already flushed, and that enough other nodes must have too. */
export interface HoldersOrder {
  readonly ticket: number;
  /** At least one position. */
  readonly positions: readonly LogPosition[];
  /** The newest clock value of these messages, if the wait is also for the owners of their idempotency keys. */
  readonly keyedHlc: bigint | undefined;
  readonly acks: number;
  readonly timeoutMs: number;
}

/** The inputs of a replica. */
export type ReplicaEvent =
  /** The time `wakeAtMs` has come. Harmless at any other time. */
  | { readonly type: 'wake' }
  /** A decoded datagram, sealed by the node with the origin `sender`. */
  | { readonly type: 'message'; readonly sender: string; readonly message: NodeMessage }
  /** `sender` sealed a message in a protocol version that this node does not support. */
  | { readonly type: 'foreign-version'; readonly sender: string; readonly version: number }
  /** This node has received its own request: the address to which it was sent leads to this node. */
  | { readonly type: 'own-request'; readonly requestId: number }
  | { readonly type: 'publish'; readonly orders: readonly PublishOrder[] }
  | { readonly type: 'await-holders'; readonly order: HoldersOrder }
  /** The result of a `commit` effect. Successes arrive in the order of the effects; a failure can overtake them. */
  | { readonly type: 'committed'; readonly commitId: number }
  | { readonly type: 'commit-failed'; readonly commitId: number; readonly reason: string }
  /** The store accepts writes again. */
  | { readonly type: 'store-recovered' }
  /** Whether the disk has free space for the segments of other nodes. Without free space, no segments are requested. */
  | { readonly type: 'room'; readonly hasRoom: boolean }
  /** The registry has new seeds. */
  | { readonly type: 'seeds'; readonly seeds: readonly Address[] }
  /** The requested chunk of a catch-up stream, in the order of the stream. Not verified yet. */
  | { readonly type: 'streamed'; readonly stream: number; readonly segments: readonly Segment[] }
  /** A catch-up stream ended, completely or not. */
  | { readonly type: 'stream-ended'; readonly stream: number; readonly isComplete: boolean }
  /**
   * Another history is about to replace this log, which is not this node's own. No segments of this log are accepted
   * until `log-replaced`.
   */
  | { readonly type: 'hold-log'; readonly origin: string }
  /**
   * The log has been replaced, and the store contains its new state. No segments of this log are waiting for a commit.
   */
  | { readonly type: 'log-replaced'; readonly origin: string }
  /** This node's own log has forked. The node writes no more entries to it. */
  | { readonly type: 'retire'; readonly reason: string }
  /** An operator says that the member is gone permanently. Ignored unless the member is dead or has left. */
  | { readonly type: 'forget'; readonly name: string }
  /** This node is about to stop. */
  | { readonly type: 'leave' };

/** The outputs of a replica, which its caller carries out. */
export type ReplicaEffect =
  /** `version` is a protocol version that the recipient supports. */
  | { readonly type: 'send'; readonly to: Address; readonly message: NodeMessage; readonly version: number }
  | { readonly type: 'commit'; readonly commitId: number; readonly segments: readonly CheckedSegment[] }
  /** More entries have been flushed, so reads return more. */
  | { readonly type: 'advanced' }
  | {
      readonly type: 'settled';
      readonly ticket: number;
      readonly placements: readonly Placement[];
      readonly heldBy: number;
      readonly acknowledged: boolean;
      /** Whether this node has every message that could own one of the idempotency keys. True if there are no keys. */
      readonly keysSettled: boolean;
    }
  | {
      readonly type: 'rejected';
      readonly ticket: number;
      /** With `store-failed`, the messages may or may not be on disk. With all other causes, nothing was written. */
      readonly why: RejectionCause;
      readonly reason: string;
    }
  /**
   * Open a stream of the peer's segments of `origins` that `since` does not cover, and pass on its first chunk as
   * `streamed`.
   */
  | {
      readonly type: 'catch-up';
      readonly stream: number;
      readonly peer: MemberDigest;
      readonly origins: readonly string[];
      readonly since: ReadonlyMap<string, number>;
    }
  /** Pass on the next chunk. */
  | { readonly type: 'catch-up-next'; readonly stream: number }
  /** Close the stream. No more of its segments are accepted. */
  | { readonly type: 'catch-up-end'; readonly stream: number }
  /** A peer sent a segment that the segment's origin cannot have written. */
  | { readonly type: 'refused-segment'; readonly sender: string; readonly reason: RefusalReason }
  /** `peer`, an origin, has as many entries of every log as this node, but different entries. */
  | { readonly type: 'contradicted'; readonly peer: string }
  /**
   * The wall clock was set back so far that this node's log, which ends at `lastMs`, cannot be continued
   * (`isFarAhead`). Publishes are rejected from now on. The node needs a new origin.
   */
  | { readonly type: 'clock-set-back'; readonly lastMs: number }
  | { readonly type: 'notice'; readonly notice: MembershipNotice };

export type RejectionCause = 'queue-full' | 'store-refuses' | 'store-failed' | 'superseded' | 'out-of-time';

/** Membership changes that are reported to operators. */
export type MembershipNotice =
  /** The member is now in this state, as this node sees it. */
  | { readonly kind: 'state'; readonly name: string; readonly state: MemberDigest['state'] }
  /** An operator told the cluster to forget this member. */
  | { readonly kind: 'forgotten'; readonly name: string }
  /**
   * Another origin used this node's name and had a later start. This node now uses `bootEpoch`, which its next start
   * must exceed.
   */
  | { readonly kind: 'outbid'; readonly claim: MemberDigest; readonly bootEpoch: number }
  /** A process that started later uses this node's name or origin. */
  | { readonly kind: 'superseded'; readonly by: MemberDigest }
  /** A second live process uses the name of a member. `member` and `rival` are their origins. */
  | { readonly kind: 'name-conflict'; readonly name: string; readonly member: string; readonly rival: string }
  /** A node that has the cluster's key uses a protocol version that this node does not support. */
  | { readonly kind: 'incompatible'; readonly origin: string; readonly version: number };
