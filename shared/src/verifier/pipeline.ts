/**
 * Checkpoints for pipelines. After some messages, a producer sends a checkpoint: the tree of its messages since the
 * previous checkpoint. A consumer further down compares that tree with the messages that it received. The leaves of the
 * tree (see `thex-tree.ts`) are:
 *
 * ```
 * "grapevine-pipeline-v1" · the checkpoint's number in decimal digits
 *   · for each message: SHA-256 of its body, then its id in UTF-8
 * ```
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { equalBytes } from '../encoding/bytes.ts';
import { DecodeError } from '../encoding/decode-error.ts';
import { deserializeTree, maxSignatureBytes, serializeTree } from '../merkle/thex-tree.ts';

export interface PipelineMessage {
  /** A name that all stages keep, such as an order number: 1 to 224 bytes. */
  readonly id: string;
  /**
   * What must arrive unchanged. Text is treated as its UTF-8 bytes, and any value but text and bytes as its
   * `JSON.stringify`.
   */
  readonly body: unknown;
}

/** The first difference. `index` counts the messages since the previous checkpoint, from 0. */
export interface MessageDifference {
  readonly valid: false;
  /** `unexpected`: the message was received, but not sent, or received once more than it was sent. */
  readonly problem: 'missing' | 'altered' | 'out-of-order' | 'unexpected';
  readonly id: string;
  readonly index: number;
  readonly reason: string;
}

export interface CheckpointProblem {
  readonly valid: false;
  readonly problem: 'checkpoint-missing' | 'checkpoint-repeated' | 'checkpoint-invalid';
  readonly reason: string;
}

export type PipelineResult =
  { readonly valid: true; readonly messages: number } | MessageDifference | CheckpointProblem;

/** Limits memory, and the size of a checkpoint: each message takes about 50 bytes and its id. */
export const maxCheckpointMessages = 10_000;

const hashBytes = 32;
const maxIdBytes = maxSignatureBytes - hashBytes;
const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const format = encoder.encode('grapevine-pipeline-v1');

/** The producer's side. This class keeps only hashes and ids. */
export class SentMessages {
  #leaves: Uint8Array[] = [];
  #number = 0;

  /**
   * Throws `RangeError` for an invalid id, and beyond 10,000 messages since the last checkpoint.
   *
   * @example
   * await grapevine.publish('orders/eu', order, { key: 'order-7' });
   * sent.add({ id: 'order-7', body: order });
   */
  add({ id, body }: PipelineMessage): void {
    const name = encoder.encode(id);
    if (name.length < 1 || name.length > maxIdBytes) {
      throw new RangeError(`Expected an id of 1 to ${maxIdBytes} bytes, found ${name.length}.`);
    }
    if (this.#leaves.length === maxCheckpointMessages) {
      throw new RangeError(`Expected a checkpoint after at most ${maxCheckpointMessages} messages.`);
    }
    this.#leaves.push(leafOf(name, body));
  }

  /**
   * Returns the checkpoint of the messages since the last checkpoint, if any. Send it after them, on the same way.
   *
   * @example
   * await grapevine.publish('orders/eu', sent.checkpoint());
   */
  checkpoint(): Uint8Array {
    const leaves = this.#leaves;
    this.#leaves = [];
    return serializeTree([format, encoder.encode(String(this.#number++)), ...leaves]);
  }
}

/** The consumer's side, for the messages of one producer. */
export class ReceivedMessages {
  #leaves: Uint8Array[] = [];
  /** Undefined after a corrupted checkpoint. */
  #nextNumber: number | undefined = 0;
  #lastHash: Uint8Array = new Uint8Array();

  /**
   * Accepts any message that was received.
   *
   * @example
   * if (message.key !== undefined) received.add({ id: message.key, body: message.body });
   */
  add({ id, body }: PipelineMessage): void {
    // To bound memory, keep at most one more message, and one more byte of an id, than a producer can send. That is
    // enough to show a difference.
    if (this.#leaves.length > maxCheckpointMessages) return;
    this.#leaves.push(leafOf(encoder.encode(id).subarray(0, maxIdBytes + 1), body));
  }

  /**
   * Compares a checkpoint with the messages since the last checkpoint, and forgets them. Never throws.
   *
   * @example
   * const result = message.bytes && received.compare(message.bytes);
   * if (result?.valid === false) show(result.problem, result.reason);
   */
  compare(checkpoint: Uint8Array): PipelineResult {
    const received = this.#leaves;
    const expected = this.#nextNumber;
    this.#leaves = [];
    this.#nextNumber = undefined;
    try {
      const { number, sent } = decodeCheckpoint(checkpoint);
      this.#nextNumber = number + 1;
      const hash = sha256(checkpoint);
      // A producer that has restarted begins with 0 again, but with other messages.
      const isRestart = number === 0 && (sent.length === 0 || !equalBytes(hash, this.#lastHash));
      this.#lastHash = hash;
      if (expected === undefined || number === expected || isRestart) return compareLeaves(sent, received);
      const problem = number > expected ? 'checkpoint-missing' : 'checkpoint-repeated';
      return { valid: false, problem, reason: `Expected checkpoint ${expected}, found ${number}.` };
    } catch (error) {
      if (error instanceof DecodeError) return { valid: false, problem: 'checkpoint-invalid', reason: error.message };
      throw error;
    }
  }
}

function leafOf(id: Uint8Array, body: PipelineMessage['body']): Uint8Array {
  return Uint8Array.of(...sha256(bytesOf(body)), ...id);
}

function bytesOf(body: unknown): Uint8Array {
  if (ArrayBuffer.isView(body)) return new Uint8Array(body.buffer, body.byteOffset, body.byteLength);
  if (body instanceof ArrayBuffer) return new Uint8Array(body);
  return encoder.encode(typeof body === 'string' ? body : JSON.stringify(body));
}

function idOf(leaf: Uint8Array): string {
  return decoder.decode(leaf.subarray(hashBytes));
}

function decodeCheckpoint(bytes: Uint8Array): { readonly number: number; readonly sent: readonly Uint8Array[] } {
  if (!(bytes instanceof Uint8Array)) throw new DecodeError(`Expected a Uint8Array, found ${typeof bytes}.`);
  const [first = new Uint8Array(), second, ...sent] = deserializeTree(bytes);
  const digits = decoder.decode(second);
  const hasMessages = sent.length <= maxCheckpointMessages && sent.every(({ length }) => length > hashBytes);
  if (equalBytes(first, format) && /^\d{1,15}$/.test(digits) && hasMessages) return { number: Number(digits), sent };
  throw new DecodeError('Expected a checkpoint of a pipeline, found another tree.');
}

const reasons: Readonly<Record<MessageDifference['problem'], string>> = {
  missing: 'is missing',
  altered: 'was altered',
  'out-of-order': 'arrived after a message that was sent later',
  unexpected: 'was not sent, or arrived twice',
};

function compareLeaves(sent: readonly Uint8Array[], received: readonly Uint8Array[]): PipelineResult {
  const differs = sent.findIndex((leaf, i) => !equalBytes(leaf, received[i] ?? new Uint8Array()));
  if (differs === -1 && received.length === sent.length) return { valid: true, messages: sent.length };
  const index = differs === -1 ? sent.length : differs;
  const [problem, id] = classify(sent.slice(index).map(idOf), received.slice(index).map(idOf));
  return { valid: false, problem, id, index, reason: `Message ${id} ${reasons[problem]}.` };
}

/** Takes the ids from the first difference on. At least one of the lists is not empty. */
function classify(sent: readonly string[], received: readonly string[]): [MessageDifference['problem'], string] {
  const [expected] = sent;
  const [found = ''] = received;
  if (expected === undefined) return ['unexpected', found];
  if (expected === found) return ['altered', expected];
  if (!received.includes(expected)) return ['missing', expected];
  return sent.includes(found) ? ['out-of-order', expected] : ['unexpected', found];
}
