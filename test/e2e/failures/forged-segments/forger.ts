import assert from 'node:assert/strict';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { decodeSegment, encodeSegment, type Segment } from '@grapevine/cluster-node/log/segment.ts';
import { signerFromKey } from '@grapevine/cluster-node/network/crypto/ed25519.ts';
import { nodeTreeHash } from '@grapevine/cluster-node/network/crypto/node-tree-hash.ts';
import { decodeMessage, encodeMessage } from '@grapevine/cluster-node/network/wire/codec.ts';
import type { KeyRing } from '@grapevine/cluster-node/network/wire/key-ring.ts';
import {
  everyOrigin,
  type MemberDigest,
  type NodeMessage,
  type OriginSize,
  type PullRequest,
} from '@grapevine/cluster-node/network/wire/messages.ts';
import { Opener, Sealer } from '@grapevine/cluster-node/network/wire/seal.ts';
import { spokenVersions } from '@grapevine/cluster-node/network/wire/version.ts';
import { decodeEntry, encodeEntry } from '@grapevine/shared/log/entry.ts';
import { type HeadSigner, headBytes, type SignedHead } from '@grapevine/shared/log/head.ts';
import { Frontier } from '@grapevine/shared/merkle/frontier.ts';

/** Makes a forged segment from a real one; `ownKey` is the forger's. */
type Forgery = (segment: Segment, ownKey: HeadSigner) => Segment;

const forgeries: readonly Forgery[] = [altered, signedByForger, signedInItsName];
const anyBudget = 64 * 1024;

/**
 * A member with the cluster's key and a key of its own. It pulls a log like any member, and offers forged segments of
 * it to others.
 */
export class Forger implements Disposable {
  readonly signer = signerFromKey(new Uint8Array(32).fill(66));
  /** Number of forged segments sent on request. */
  sent = 0;
  readonly #socket: Socket;
  readonly #sealer: Sealer;
  readonly #opener: Opener;
  readonly #self: MemberDigest;
  readonly #stolen: Segment[] = [];
  #requestId = 0;

  private constructor(ring: KeyRing, socket: Socket) {
    const { origin } = this.signer;
    const bootEpoch = Date.now();
    const address = { host: '127.0.0.1', port: socket.address().port };
    this.#socket = socket;
    this.#sealer = new Sealer({ key: ring.sealing, sender: origin, bootEpoch });
    this.#opener = new Opener(ring, origin);
    this.#self = {
      name: 'forger',
      origin,
      bootEpoch,
      incarnation: 0,
      heartbeat: 1,
      state: 'alive',
      versions: spokenVersions,
      udp: address,
      http: address,
      tls: false,
      catchingUp: false,
    };
    socket.on('message', (datagram, from) => this.#receive(datagram, from.port));
  }

  static async open(ring: KeyRing): Promise<Forger> {
    const socket = createSocket('udp4');
    socket.bind(0, '127.0.0.1');
    await once(socket, 'listening');
    return new Forger(ring, socket);
  }

  /** Entries of the log that it has pulled. */
  get stolen(): number {
    return this.#stolen.at(-1)?.head.size ?? 0;
  }

  /** Requests everything from the node at a port. */
  pull(port: number): void {
    this.#ask(port, anyBudget, []);
  }

  /** Tells the node at a port that it has all entries that it pulled. */
  offer(port: number): void {
    const [first] = this.#stolen;
    assert.ok(first !== undefined, 'there is nothing to forge');
    this.#ask(port, 0, [{ origin: first.origin, size: this.stolen }]);
  }

  [Symbol.dispose](): void {
    this.#socket.close();
  }

  #ask(port: number, budget: number, vector: readonly OriginSize[]): void {
    const requestId = ++this.#requestId;
    const root = new Uint8Array(32).fill(requestId);
    const members = [this.#self];
    this.#send(
      { type: 'pull-request', requestId, budget, range: everyOrigin, vector, root, partials: [], members },
      port,
    );
  }

  #receive(datagram: Uint8Array, port: number): void {
    const opened = this.#opener.open(datagram);
    if (typeof opened === 'string') return;
    const message = decodeMessage(opened.plaintext);
    if (message.type === 'pull-response') {
      for (const piece of message.pieces) if (piece.kind === 'segment') this.#stolen.push(decodeSegment(piece.bytes));
    } else if (message.type === 'pull-request' && message.budget > 0) {
      this.#respond(message, port);
    }
  }

  /** Sends the segments that the requester lacks, each forged in another way. */
  #respond({ requestId, vector }: PullRequest, port: number): void {
    const sizes = new Map(vector.map(({ origin, size }) => [origin, size]));
    const next = this.#stolen.find(({ origin, firstSeq }) => firstSeq === (sizes.get(origin) ?? 0));
    const forge = forgeries[this.sent % forgeries.length];
    if (next === undefined || forge === undefined) return;
    this.sent++;
    const pieces = [{ kind: 'segment', bytes: forge(next, this.signer).bytes } as const];
    const members = [this.#self];
    this.#send(
      { type: 'pull-response', requestId, index: 0, count: 1, more: false, vector: [], pieces, members },
      port,
    );
  }

  #send(message: NodeMessage, port: number): void {
    this.#socket.send(this.#sealer.seal(encodeMessage(message)), port, '127.0.0.1');
  }
}

/** A different message under the head that the origin signed. */
function altered(segment: Segment): Segment {
  return withHead(segment, (head) => head);
}

/** A different message under a matching head, signed with the forger's own key. */
function signedByForger(segment: Segment, { publicKey, sign }: HeadSigner): Segment {
  return withHead(segment, (head, root) => {
    const unsigned = { ...head, root };
    return { ...unsigned, publicKey, signature: sign(headBytes(unsigned)) };
  });
}

/** The same, with the origin's key beside the forger's signature. */
function signedInItsName(segment: Segment, { sign }: HeadSigner): Segment {
  return withHead(segment, (head, root) => {
    const unsigned = { ...head, root };
    return { ...unsigned, signature: sign(headBytes(unsigned)) };
  });
}

/** The first segment of a log with a different body in its only entry; `headOf` returns the head for it. */
function withHead(
  { origin, firstSeq, head, records }: Segment,
  headOf: (head: SignedHead, root: Uint8Array) => SignedHead,
): Segment {
  const [record] = records;
  assert.ok(record?.kind === 'entry' && firstSeq === 0 && records.length === 1);
  const bytes = encodeEntry({ ...decodeEntry(record.bytes), body: new TextEncoder().encode('forged') });
  const frontier = new Frontier(nodeTreeHash);
  frontier.append(nodeTreeHash.leaf(bytes));
  const forged = {
    origin,
    firstSeq,
    head: headOf(head, frontier.root()),
    records: [{ kind: 'entry', bytes } as const],
  };
  return decodeSegment(encodeSegment(forged));
}
