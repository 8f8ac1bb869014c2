import type { Member, MemberState } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { TransferLimit } from '../../background/transfer-limit.ts';
import type { CopySource } from '../../log/segment-copies.ts';
import { type PeerAccess, PeerClient } from './peer-client.ts';

/** Time after which a peer that sends almost nothing of a segment is given up, in milliseconds. */
const stallMs = 10_000;
/** Maximum number of peers that are asked for one segment before a pause. */
const maxPeers = 8;

export interface PeerSegmentsOptions {
  /** The other members. A member that is dead or has left is skipped unless a request names it. */
  readonly peers: () => readonly Member[];
  readonly access: PeerAccess;
  readonly random: Random;
  readonly clock: Pick<Clock, 'setTimer'>;
  /** Ends all requests. The source then throws, because a refusal would let its caller settle for a worse copy. */
  readonly stopping: AbortSignal;
}

/** Returns single segments from peers, in random order. */
export function peerSegments({ peers, access, random, clock, stopping }: PeerSegmentsOptions): CopySource {
  return async function* (origin, seq, from) {
    const rest = peers().filter(({ name, state }) => (from === undefined ? isReachable(state) : name === from));
    for (let asked = 0; asked < maxPeers && rest.length > 0; asked++) {
      const [peer] = rest.splice(random.below(rest.length), 1);
      if (peer === undefined) return;
      let received = 0;
      try {
        const client = new PeerClient(peer, access, stopping, new TransferLimit(clock, stallMs));
        const request = { since: new Map([[origin, seq]]), origins: [origin], limitBytes: 1 };
        for await (const segments of client.segments(request)) {
          received += segments.length;
          for (const bytes of segments) yield { peer: peer.name, bytes };
        }
        if (received === 0) yield { peer: peer.name, refusal: `Node ${peer.name} does not have this segment.` };
      } catch (error) {
        stopping.throwIfAborted();
        if (!(error instanceof GrapevineError)) throw error;
        yield { peer: peer.name, refusal: error.message };
      }
    }
  };
}

function isReachable(state: MemberState): boolean {
  return state === 'alive' || state === 'suspect';
}
