/** Fragments of segments that do not fit into one datagram. */
import { maxPartials, maxSegmentBytes } from './limits.ts';
import type { FragmentPiece, PartialSegment } from './messages.ts';

/**
 * Length of fragment `index` of a segment that is split into pieces of `fragmentBytes`. Zero or negative if there is no
 * such fragment.
 */
export function fragmentLength(segmentBytes: number, fragmentBytes: number, index: number): number {
  return Math.min(fragmentBytes, segmentBytes - index * fragmentBytes);
}

/** Splits a segment of more than `fragmentBytes` bytes. The fragments are views of `bytes`. */
export function splitSegment(
  origin: string,
  firstSeq: number,
  bytes: Uint8Array,
  fragmentBytes: number,
): FragmentPiece[] {
  const fragments: FragmentPiece[] = [];
  for (let offset = 0; offset < bytes.length; offset += fragmentBytes) {
    fragments.push({
      kind: 'fragment',
      origin,
      firstSeq,
      segmentBytes: bytes.length,
      fragmentBytes,
      offset,
      bytes: bytes.subarray(offset, offset + fragmentBytes),
    });
  }
  return fragments;
}

/**
 * The fragments of one segment that a requester is missing. Returns all if `partial` is of another segment or size.
 *
 * Also returns all fragments if the requester has every fragment. A requester with the whole segment would not ask, so
 * its fragments belong to a longer form of the segment, from before retention erased a part.
 */
export function missingFragments(
  fragments: readonly FragmentPiece[],
  partial: PartialSegment | undefined,
): readonly FragmentPiece[] {
  if (partial === undefined || partial.firstSeq !== fragments[0]?.firstSeq) return fragments;
  const missing = fragments.filter(
    ({ fragmentBytes, offset }) =>
      fragmentBytes !== partial.fragmentBytes || !hasFragment(partial.have, offset / fragmentBytes),
  );
  return missing.length === 0 ? fragments : missing;
}

function hasFragment(have: Uint8Array, index: number): boolean {
  return ((have[index >> 3] ?? 0) & bitOf(index)) !== 0;
}

function bitOf(index: number): number {
  return 0x80 >> (index & 7);
}

/** A segment that is being reassembled. */
interface Assembly {
  readonly origin: string;
  readonly firstSeq: number;
  readonly fragmentBytes: number;
  readonly bytes: Uint8Array;
  readonly have: Uint8Array;
  missing: number;
}

/**
 * The default limit for the bytes of unfinished segments. That is enough for three segments of the maximum size, or 64
 * of the usual 64 KiB: as many as a few peers send at a time.
 */
const defaultMaxBytes = 4 * 1024 * 1024;

/**
 * Reassembles segments from fragments, whichever peers they come from: a segment has the same bytes everywhere. Keeps
 * at most `maxBytes` of unfinished segments. Beyond that, it drops the segments that waited longest for a fragment.
 */
export class Reassembly {
  readonly #maxBytes: number;
  /** The segment with the most recent fragment is last. */
  readonly #assemblies = new Map<string, Assembly>();
  #heldBytes = 0;

  /** `maxBytes` must be at least `maxSegmentBytes`. Otherwise the largest segments could never be completed. */
  constructor(maxBytes = defaultMaxBytes) {
    if (maxBytes < maxSegmentBytes)
      throw new RangeError(`Expected at least ${maxSegmentBytes} bytes, found ${maxBytes}.`);
    this.#maxBytes = maxBytes;
  }

  /** Bytes allocated for unfinished segments. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /**
   * Adds a decoded fragment. Returns the whole segment, and drops its fragments, if this was the last missing fragment.
   * A fragment of another segment length or fragment size restarts its segment.
   */
  add(fragment: FragmentPiece): Uint8Array | undefined {
    const key = keyOf(fragment.origin, fragment.firstSeq);
    const assembly = this.#matching(key, fragment) ?? begin(fragment);
    this.#remove(key);
    put(assembly, fragment);
    if (assembly.missing === 0) return assembly.bytes;
    this.#keep(key, assembly);
    return undefined;
  }

  /**
   * The fragments to list in a request: the fragments of segments that start at the end of the requester's logs
   * (`sizeOf`). If there are too many such segments for a request, returns the segments with the most recent fragments.
   * Sorted by origin; the bitmaps are copies.
   */
  partials(sizeOf: (origin: string) => number): PartialSegment[] {
    return [...this.#assemblies.values()]
      .filter(({ origin, firstSeq }) => firstSeq === sizeOf(origin))
      .slice(-maxPartials)
      .map(({ origin, firstSeq, fragmentBytes, have }) => ({
        origin,
        firstSeq,
        fragmentBytes,
        have: have.slice(0, have.findLastIndex((byte) => byte !== 0) + 1),
      }))
      .sort((a, b) => (a.origin < b.origin ? -1 : 1));
  }

  /**
   * Drops fragments of an origin's segments that start before `belowSeq`, because these segments arrived in another
   * way.
   */
  forget(origin: string, belowSeq = Number.POSITIVE_INFINITY): void {
    for (const [key, assembly] of this.#assemblies) {
      if (assembly.origin === origin && assembly.firstSeq < belowSeq) this.#remove(key);
    }
  }

  #matching(key: string, fragment: FragmentPiece): Assembly | undefined {
    const assembly = this.#assemblies.get(key);
    const same = assembly?.bytes.length === fragment.segmentBytes && assembly.fragmentBytes === fragment.fragmentBytes;
    return same ? assembly : undefined;
  }

  #keep(key: string, assembly: Assembly): void {
    this.#assemblies.set(key, assembly);
    this.#heldBytes += assembly.bytes.length;
    for (const oldest of this.#assemblies.keys()) {
      if (this.#heldBytes <= this.#maxBytes) break;
      this.#remove(oldest);
    }
  }

  #remove(key: string): void {
    this.#heldBytes -= this.#assemblies.get(key)?.bytes.length ?? 0;
    this.#assemblies.delete(key);
  }
}

function keyOf(origin: string, firstSeq: number): string {
  return `${origin}:${firstSeq}`;
}

function begin({ origin, firstSeq, fragmentBytes, segmentBytes }: FragmentPiece): Assembly {
  const fragments = Math.ceil(segmentBytes / fragmentBytes);
  return {
    origin,
    firstSeq,
    fragmentBytes,
    bytes: new Uint8Array(segmentBytes),
    have: new Uint8Array(Math.ceil(fragments / 8)),
    missing: fragments,
  };
}

function put(assembly: Assembly, fragment: FragmentPiece): void {
  const index = fragment.offset / assembly.fragmentBytes;
  if (hasFragment(assembly.have, index)) return;
  assembly.bytes.set(fragment.bytes, fragment.offset);
  assembly.have[index >> 3] = (assembly.have[index >> 3] ?? 0) | bitOf(index);
  assembly.missing -= 1;
}
