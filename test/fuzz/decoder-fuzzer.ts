/**
 * Passes corrupted bytes to every decoder of unsealed data: requests from clients, streams from peers and files on
 * disk.
 */
import assert from 'node:assert/strict';
import { decodeSegment, encodeSegment } from '@grapevine/cluster-node/log/segment.ts';
import { encodeFrames, FrameDecoder } from '@grapevine/cluster-node/network/wire/segment-frames.ts';
import {
  blockBytes,
  paddedLength,
  recordHeaderBytes,
  recordsIn,
  sealRecord,
} from '@grapevine/cluster-node/store/journal/journal-format.ts';
import { decodeToken, encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { decodeCursor, encodeCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { decodeWatermarks, encodeWatermarks, logKey } from '@grapevine/shared/contracts/positions/watermarks.ts';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { decodeEntry, encodeEntry } from '@grapevine/shared/log/entry.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import fc from '../fixtures/fast-check.ts';
import { segments } from './arbitrary-messages.ts';
import { Mutator } from './mutator.ts';

interface Decoder {
  readonly name: string;
  /** Valid inputs. */
  readonly sound: readonly Uint8Array[];
  /** Decodes and encodes again; throws if the input is invalid. */
  readonly roundTrip: (bytes: Uint8Array) => Uint8Array;
}

const sampleCount = 60;
const salt = new Uint8Array(16).fill(9);

/** How often each decoder accepted and rejected its input. */
export type DecoderOutcomes = Record<string, { taken: number; refused: number }>;

export class DecoderFuzzer {
  readonly outcomes: DecoderOutcomes = {};
  readonly #random: SeededRandom;
  readonly #mutator: Mutator;
  readonly #decoders: readonly Decoder[];
  readonly #journal: Uint8Array;

  static async create(seed: number): Promise<DecoderFuzzer> {
    return new DecoderFuzzer(seed, await fc.sample(segments, { seed, numRuns: sampleCount }));
  }

  private constructor(seed: number, samples: readonly Uint8Array[]) {
    this.#random = new SeededRandom(seed);
    this.#mutator = new Mutator(this.#random);
    this.#decoders = decodersWith(samples, this.#random);
    this.#journal = journalOf([10, 5_000, 300].map((length) => this.#random.bytes(length)));
  }

  /** Tests each decoder with one corrupted input. Throws an `AssertionError` when a check fails. */
  check(): void {
    for (const { name, sound, roundTrip } of this.#decoders) {
      const bytes = this.#mutator.mutate(this.#pick(sound), this.#pick(sound));
      const again = takenOr(() => roundTrip(bytes));
      this.#count(name, again !== undefined);
      if (again !== undefined) assert.deepEqual(again, bytes, `${name}: two encodings of one value`);
    }
    this.#checkJournal();
  }

  /** Checks that a corrupted journal returns only complete records that were written. */
  #checkJournal(): void {
    const corruption = this.#random.below(2) === 0 ? this.#mutator.flipBits(this.#journal) : this.#tear();
    const written = new Map(records(this.#journal).map((record) => [record.sequence, record]));
    const found = records(corruption);
    for (const record of found)
      assert.deepEqual(record, written.get(record.sequence), 'a record that was never written');
    this.#count('journal', found.length === written.size);
  }

  /** Corrupts a journal like a crash: from some block on, it has bytes of an earlier time. */
  #tear(): Uint8Array {
    const torn = this.#journal.slice();
    torn.fill(this.#random.below(256), blockBytes + this.#random.below(torn.length - blockBytes));
    return torn;
  }

  #pick(sound: readonly Uint8Array[]): Uint8Array {
    return sound[this.#random.below(sound.length)] ?? new Uint8Array(1);
  }

  #count(name: string, taken: boolean): void {
    this.outcomes[name] ??= { taken: 0, refused: 0 };
    this.outcomes[name][taken ? 'taken' : 'refused']++;
  }
}

function decodersWith(samples: readonly Uint8Array[], random: SeededRandom): Decoder[] {
  const decoded = samples.map((bytes) => decodeSegment(bytes));
  const entries = decoded.flatMap(({ records: list }) =>
    list.flatMap((one) => (one.kind === 'entry' ? [one.bytes] : [])),
  );
  const cursors = decoded.map(({ origin, firstSeq }) => ({ hlc: '018bcfe568000000', origin, seq: firstSeq }));
  const tokens = decoded.map(
    (_, i) => new Map(decoded.slice(i, i + 5).map(({ origin }) => [origin, 1 + random.below(1_000)])),
  );
  return [
    { name: 'entry', sound: entries, roundTrip: (bytes) => encodeEntry(decodeEntry(bytes)) },
    { name: 'segment', sound: samples, roundTrip: (bytes) => encodeSegment(decodeSegment(bytes)) },
    { name: 'frames', sound: samples.map((_, i) => encodeFrames(samples.slice(i, i + 3))), roundTrip: framesAgain },
    {
      name: 'token',
      sound: tokens.map((token) => bytesOf(encodeToken(token))),
      roundTrip: (bytes) => bytesOf(encodeToken(decodeToken(textOf(bytes)))),
    },
    {
      name: 'cursor',
      sound: cursors.map((cursor) => bytesOf(encodeCursor(cursor))),
      roundTrip: (bytes) => bytesOf(encodeCursor(decodeCursor(textOf(bytes)))),
    },
    {
      name: 'watermarks',
      sound: tokens.map((token, i) => {
        const clocks = new Map(Array.from(token, ([origin, size]) => [logKey(origin), BigInt(size)]));
        return bytesOf(encodeWatermarks({ clocks, others: 0n, detached: i % 2 === 0 }));
      }),
      roundTrip: (bytes) => {
        const watermarks = decodeWatermarks(textOf(bytes));
        if (watermarks === undefined) throw new DecodeError('The watermarks are invalid.');
        return bytesOf(encodeWatermarks(watermarks));
      },
    },
  ];
}

function framesAgain(bytes: Uint8Array): Uint8Array {
  const decoder = new FrameDecoder();
  const middle = bytes.length >> 1;
  const found = [...decoder.push(bytes.subarray(0, middle)), ...decoder.push(bytes.subarray(middle))];
  decoder.end();
  return encodeFrames(found);
}

function journalOf(payloads: readonly Uint8Array[]): Uint8Array {
  const parts = payloads.map((payload, i) => {
    const record = Buffer.alloc(paddedLength(payload.length));
    record.set(payload, recordHeaderBytes);
    sealRecord(record, salt, { sequence: i + 1, confirmed: i, payloadBytes: payload.length });
    return record;
  });
  // Not the Buffer itself: its `slice` returns a view, but a Uint8Array's returns a copy.
  return Uint8Array.from(Buffer.concat([Buffer.alloc(blockBytes), ...parts]));
}

function records(file: Uint8Array) {
  return [...recordsIn(Buffer.from(file.buffer, file.byteOffset, file.length), salt)].map((record) => ({
    ...record,
    payload: Uint8Array.from(record.payload),
  }));
}

/** Returns the result of `decode`; undefined when it throws one of the errors that decoders may throw. */
function takenOr(decode: () => Uint8Array): Uint8Array | undefined {
  try {
    return Uint8Array.from(decode());
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    if (error instanceof GrapevineError && error.code === 'INVALID_CURSOR') return undefined;
    throw error;
  }
}

/** Converts each byte to a character, as in query strings and headers. */
function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(Buffer.from(text, 'latin1'));
}
