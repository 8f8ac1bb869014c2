/** The one check of a message against its proof. It runs on the reader's own machine, including browsers. */

import { erasedIn } from '../contracts/cluster/erasure-record.ts';
import { type MessageProof, messageProofSchema } from '../contracts/cluster/proof.ts';
import type { Entry } from '../log/entry.ts';
import type { AuditState } from './audit/report.ts';
import { includedEntry } from './included-entry.ts';
import { decoded, Refusal, refusable, requireDocument } from './refusal.ts';
import type { Refused, Step } from './refused.ts';
import { differingFields, type ShownMessage } from './shown-message.ts';
import { verifyConsistencyProof } from './verify-consistency.ts';

/** What a proof is compared with. */
export interface Expectations {
  /** The id that you asked for. */
  readonly id?: string | undefined;
  /**
   * The message that you were shown or have published, to compare with the signed message. Verification then fails if
   * the proof does not have the content, for example because the message was erased or has expired.
   */
  readonly message?: ShownMessage | undefined;
  /** The origins that you trust. */
  readonly origins?: readonly string[] | undefined;
  /** The state of an audit. Its logs and keys are trusted too. */
  readonly state?: AuditState | undefined;
  /** The result of `audit.proof` between the sizes of the proof's head and the state's head, if these differ. */
  readonly consistency?: { readonly path: readonly string[] } | undefined;
}

export interface ProvenMessage {
  readonly valid: true;
  /** The origin whose log contains the message. */
  readonly origin: string;
  /** Its sequence number in that log. */
  readonly seq: number;
  /**
   * The content that the origin signed. Show this content, and not data received beside the proof. Undefined unless
   * `content` is `shown`.
   */
  readonly entry: Entry | undefined;
  /**
   * `erased`: a signed record requests the erasure of this id. `not-shown`: only the position of the id is proven. The
   * message may have expired, or the server withholds the content.
   */
  readonly content: 'shown' | 'erased' | 'not-shown';
  /** The record, if `content` is `erased`. Its author asked for the erasure. */
  readonly erasure: Entry | undefined;
  /** The steps that have passed. */
  readonly checked: readonly Step[];
  /**
   * What was not checked. `id`: that this is the message you mean. `origin`: that the keys which signed belong to your
   * cluster. `history`: that the log is the same log that an audit saw.
   */
  readonly takenOnTrust: readonly ('id' | 'origin' | 'history')[];
}

/**
 * Verifies the proof of a message, as `proof(id)` of the client returns it. Never throws. If the proof is invalid, the
 * result names the first step that failed:
 * - `document`: the document does not have the form of a proof.
 * - `id`: the id is not the expected id, or not the hash of the entry's bytes.
 * - `entry`: the bytes are not an entry.
 * - `position`: entry, document and head have different positions.
 * - `path`: the path does not lead from the entry to the head's root.
 * - `public-key`: the key does not belong to the origin.
 * - `signature`: the origin did not sign this head.
 * - `origin`: the origin is not among the trusted origins.
 * - `history`: the head is not proven to belong to the audited log.
 * - `message`: a field of the expected message differs from the signed message.
 * - `erasure`: the proof of the erasure is invalid, or is for another message.
 *
 * @example
 * const result = verifyMessageProof(await grapevine.proof(message.id), { id: message.id, message });
 * if (!result.valid) show(result.step, result.reason);
 */
export function verifyMessageProof(document: unknown, expected?: Expectations): ProvenMessage | Refused;
/** As a callback of `map`, which also passes an index. */
export function verifyMessageProof(document: unknown): ProvenMessage | Refused;
export function verifyMessageProof(document: unknown, expected: Expectations = {}): ProvenMessage | Refused {
  return refusable(() => {
    const proof = requireDocument(messageProofSchema, document);
    const { message, id = message?.id } = expected;
    if (id !== undefined && id !== proof.id) {
      const wanted = typeof id === 'string' ? id : 'an id that is not a text';
      throw new Refusal('id', `The proof is for ${proof.id}, expected one for ${wanted}.`);
    }
    const entry = includedEntry(proof);
    const known = {
      id: id !== undefined,
      origin: checkOrigin(proof, expected),
      history: checkHistory(proof, expected),
    };
    if (message !== undefined) requireFields(message, proof.id, entry);
    const erasure = entry === undefined ? erasureOf(proof, expected) : undefined;
    const checked: Step[] = entry === undefined ? ['document'] : ['document', 'id', 'entry'];
    checked.push('position', 'path', 'public-key', 'signature');
    checked.push(...(['origin', 'history'] as const).filter((step) => known[step]));
    if (message !== undefined) checked.push('message');
    if (erasure !== undefined) checked.push('erasure');
    const takenOnTrust = (['id', 'origin', 'history'] as const).filter((what) => !known[what]);
    const { origin, seq } = proof;
    return { valid: true, origin, seq, entry, content: contentOf(entry, erasure), erasure, checked, takenOnTrust };
  });
}

function contentOf(entry: Entry | undefined, erasure: Entry | undefined): ProvenMessage['content'] {
  if (entry !== undefined) return 'shown';
  return erasure === undefined ? 'not-shown' : 'erased';
}

/** Returns false if there is nothing to compare with, and throws a `Refusal` for an origin that is not trusted. */
function checkOrigin({ origin }: MessageProof, { origins, state }: Expectations): boolean {
  if (origins === undefined && state === undefined) return false;
  const audited = [...(state?.keys ?? []), ...(state?.logs.map(({ head }) => head) ?? [])];
  if (origins?.includes(origin) || audited.some((one) => one.origin === origin)) return true;
  throw new Refusal('origin', `Origin ${origin} is not among the trusted ones.`);
}

/** Returns false if nothing connects the head with an audited head, and throws a `Refusal` if the connection fails. */
function checkHistory({ head }: MessageProof, { state, consistency }: Expectations): boolean {
  const audited = state?.logs.find((log) => log.head.origin === head.origin)?.head;
  const path = audited?.size === head.size ? [] : consistency?.path;
  if (audited === undefined || path === undefined) return false;
  const [older, newer] = audited.size < head.size ? [audited, head] : [head, audited];
  const growth = verifyConsistencyProof({ older, newer, path });
  if (growth.valid) return true;
  throw new Refusal('history', growth.reason);
}

function requireFields(message: ShownMessage, id: string, entry: Entry | undefined): void {
  if (entry === undefined) throw new Refusal('message', 'The proof has no content to compare the message with.');
  // GraphQL returns null for a message that it does not have, and programs without types pass that on.
  if (typeof message !== 'object' || message === null) throw new Refusal('message', 'There is no message to compare.');
  const fields = differingFields(message, id, entry);
  if (fields.length > 0)
    throw new Refusal('message', `The message differs from the signed one in: ${fields.join(', ')}.`);
}

function erasureOf({ id, erasure }: MessageProof, { origins, state }: Expectations): Entry | undefined {
  if (erasure === undefined || erasure === null) return undefined;
  const record = verifyMessageProof(erasure, { origins, state });
  if (!record.valid) throw new Refusal('erasure', record.reason);
  const { entry } = record;
  const erased = entry === undefined ? [] : decoded('erasure', () => erasedIn(entry.topic, entry.body));
  if (erased.some((message) => message.id === id)) return entry;
  throw new Refusal('erasure', `Entry ${record.seq} of origin ${record.origin} does not request the erasure of ${id}.`);
}
