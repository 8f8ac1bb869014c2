/**
 * A sealed datagram, big-endian:
 *
 * ```
 * version u8 = 1 · key id 4 · sender 16 · boot epoch u48 · counter u48 · ciphertext · tag 16
 * ```
 *
 * The AEAD is ChaCha20-Poly1305 (RFC 8439). Its nonce is the last 12 bytes of the header: boot epoch and counter. Its
 * associated data is everything before the nonce. The key is derived for each sender and epoch with HKDF-SHA256 (RFC
 * 5869) from the cluster key, with info = "grapevine-datagram-v1" ‖ sender ‖ boot epoch. So two senders never use the
 * same nonce with the same key, and every bit of the header is authenticated.
 */
import { hkdfSync } from 'node:crypto';
import { ByteReader, ByteWriter, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { aeadOpen, aeadSeal, nonceBytes } from './aead.ts';
import {
  cleartextVersion,
  type DatagramOpener,
  type DatagramSealer,
  type Opened,
  type Refusal,
  sealedVersion,
} from './datagram.ts';
import type { ClusterKey, KeyRing } from './key-ring.ts';
import { sealedOverheadBytes } from './limits.ts';
import { ReplayWindow } from './replay-window.ts';

const keyIdBytes = 4;
const senderBytes = 16;
const nonceAt = 1 + keyIdBytes + senderBytes;
const headerBytes = nonceAt + nonceBytes;
const counterAt = headerBytes - 6;
const two32 = 0x1_0000_0000;
const subkeyBytes = 32;
const label = new TextEncoder().encode('grapevine-datagram-v1');

/** Counters have 48 bits. One more would reuse a nonce, which reveals plaintext and lets an attacker forge tags. */
const counterLimit = 2 ** 48;

/**
 * The most senders that `Opener` remembers, at about 500 bytes each. That is far more than a cluster has nodes, even if
 * nodes that restart with a lost disk are counted again.
 */
const maxSenders = 4_096;

export interface SealerOptions {
  readonly key: ClusterKey;
  /** This node's origin. */
  readonly sender: string;
  /** Milliseconds, u48. Must be greater than at any earlier start of this sender: see `claimBootEpoch`. */
  readonly bootEpoch: number;
  /** Counter of the first datagram. Only tests of the end of an epoch set it. */
  readonly firstCounter?: number;
}

/**
 * Seals this node's datagrams. Create only one sealer per sender and boot epoch, because a second sealer would reuse
 * its nonces.
 */
export class Sealer implements DatagramSealer {
  readonly #sender: string;
  #key: ClusterKey;
  #epoch: number;
  #counter: number;
  #subkey: Uint8Array;
  /** The header before its counter, which is the same for a whole epoch. */
  #prefix: Uint8Array;

  constructor({ key, sender, bootEpoch, firstCounter = 0 }: SealerOptions) {
    this.#key = key;
    this.#sender = sender;
    this.#epoch = bootEpoch;
    this.#counter = firstCounter;
    this.#subkey = deriveSubkey(key, sender, bootEpoch);
    this.#prefix = prefixOf(key, sender, bootEpoch);
  }

  /** Switches to another key. The counter continues, so that receivers keep their windows. */
  use(key: ClusterKey): void {
    if (key.id === this.#key.id) return;
    this.#key = key;
    this.#derive();
  }

  seal(plaintext: Uint8Array): Uint8Array {
    if (this.#counter === counterLimit) this.#startNextEpoch();
    const datagram = new Uint8Array(plaintext.length + sealedOverheadBytes);
    datagram.set(this.#prefix);
    const view = new DataView(datagram.buffer);
    view.setUint16(counterAt, this.#counter / two32);
    view.setUint32(counterAt + 2, this.#counter % two32);
    this.#counter += 1;
    const nonce = datagram.subarray(nonceAt, headerBytes);
    const associated = datagram.subarray(0, nonceAt);
    aeadSeal(this.#subkey, nonce, associated, plaintext, datagram.subarray(headerBytes));
    return datagram;
  }

  /**
   * Adds one millisecond to the epoch. Sending 2^48 datagrams takes longer than that, so a later start still has a
   * greater epoch.
   */
  #startNextEpoch(): void {
    this.#epoch += 1;
    this.#counter = 0;
    this.#derive();
  }

  #derive(): void {
    this.#subkey = deriveSubkey(this.#key, this.#sender, this.#epoch);
    this.#prefix = prefixOf(this.#key, this.#sender, this.#epoch);
  }
}

/** A sender of at least one authentic datagram. */
interface KnownSender {
  readonly epoch: number;
  readonly keyId: string;
  readonly subkey: Uint8Array;
  readonly window: ReplayWindow;
  /** Number of its newest datagram among all opened datagrams. */
  heardAt: number;
}

interface Header {
  readonly keyId: string;
  readonly sender: string;
  readonly epoch: number;
  readonly counter: number;
}

/**
 * Opens datagrams from any node of the cluster, each only once. It remembers nothing about a datagram before its tag is
 * verified, so attackers without the key can neither fill nor displace the list of senders.
 *
 * After a restart, the current epochs of senders are unknown. A recorded datagram of an earlier epoch is then accepted
 * until the sender's first new datagram arrives. That is harmless: messages are only pulls and news, and segments are
 * verified separately.
 */
export class Opener implements DatagramOpener {
  readonly #own: string;
  #keys: ReadonlyMap<string, ClusterKey>;
  readonly #senders = new Map<string, KnownSender>();
  #opened = 0;

  /** `own` is this node's origin. Its own datagrams are refused. */
  constructor(ring: KeyRing, own: string) {
    this.#own = own;
    this.#keys = new Map();
    this.use(ring);
  }

  /** Replaces the ring: only its keys open datagrams from now on. */
  use(ring: KeyRing): void {
    this.#keys = new Map(ring.opening.map((key) => [key.id, key]));
  }

  open(datagram: Uint8Array): Opened | Refusal {
    const version = datagram[0];
    if (version === cleartextVersion) return 'wrong-mode';
    if (version !== undefined && version !== sealedVersion) return 'unknown-version';
    if (datagram.length < sealedOverheadBytes) return 'too-short';
    return this.#openSealed(datagram, readHeader(datagram));
  }

  #openSealed(datagram: Uint8Array, header: Header): Opened | Refusal {
    const key = this.#keys.get(header.keyId);
    if (key === undefined) return 'unknown-key';
    if (header.sender === this.#own) return 'own';
    const known = this.#senders.get(header.sender);
    if (known !== undefined && header.epoch < known.epoch) return 'stale-epoch';
    if (known?.epoch === header.epoch && !known.window.isNew(header.counter)) return 'replayed';
    const isSame = known?.epoch === header.epoch && known.keyId === header.keyId;
    const subkey = isSame ? known.subkey : deriveSubkey(key, header.sender, header.epoch);
    const plaintext = decrypt(datagram, subkey);
    if (plaintext === undefined) return 'bad-tag';
    const sender = isSame ? known : this.#remember(header, subkey, known);
    sender.window.add(header.counter);
    sender.heardAt = this.#opened++;
    return { sender: header.sender, plaintext };
  }

  #remember({ sender, epoch, keyId }: Header, subkey: Uint8Array, known: KnownSender | undefined): KnownSender {
    if (known === undefined && this.#senders.size === maxSenders) this.#forgetOldest();
    // A sender that changes its key within an epoch continues its counter, so keep its window.
    const window = known?.epoch === epoch ? known.window : new ReplayWindow();
    const fresh = { epoch, keyId, subkey, window, heardAt: 0 };
    this.#senders.set(sender, fresh);
    return fresh;
  }

  #forgetOldest(): void {
    const oldest = [...this.#senders].reduce((a, b) => (a[1].heardAt < b[1].heardAt ? a : b));
    this.#senders.delete(oldest[0]);
  }
}

function readHeader(datagram: Uint8Array): Header {
  const reader = new ByteReader(datagram.subarray(1, headerBytes));
  return {
    keyId: toHex(reader.bytes(keyIdBytes)),
    sender: toHex(reader.bytes(senderBytes)),
    epoch: reader.u48(),
    counter: reader.u48(),
  };
}

function decrypt(datagram: Uint8Array, subkey: Uint8Array): Uint8Array | undefined {
  const nonce = datagram.subarray(nonceAt, headerBytes);
  return aeadOpen(subkey, nonce, datagram.subarray(0, nonceAt), datagram.subarray(headerBytes));
}

function prefixOf(key: ClusterKey, sender: string, epoch: number): Uint8Array {
  const prefix = new ByteWriter(counterAt, counterAt);
  prefix.u8(sealedVersion);
  prefix.hex(key.id);
  prefix.hex(sender);
  prefix.u48(epoch);
  return prefix.take();
}

function deriveSubkey(key: ClusterKey, sender: string, epoch: number): Uint8Array {
  const info = new ByteWriter(label.length + senderBytes + 6);
  info.bytes(label);
  info.hex(sender);
  info.u48(epoch);
  return new Uint8Array(hkdfSync('sha256', key.secret, '', info.finish(), subkeyBytes));
}
