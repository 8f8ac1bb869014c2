import {
  type ConditionalDraft,
  type PublishIfResponse,
  versionHeader,
  versionOf,
} from '@grapevine/shared/contracts/messages/publish-if.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { estimatedBytes } from '@grapevine/shared/log/entry.ts';
import type { AdmittedDraft } from '../../../publishing/admission.ts';
import { knownEntry } from '../../../publishing/publisher.ts';
import { majorityOf } from '../../../replication/core/members/majority.ts';
import type { Views } from '../../../views/views.ts';
import type { Verdict } from '../../core/plans/conditions.ts';
import { maxPlannedBytes } from '../../core/plans/plan-bytes.ts';
import type { OwnerRequests } from './owner-requests.ts';

export interface ConditionalPublication {
  readonly message: ConditionalDraft;
  readonly newest: string | null;
  /** Throws if the caller may not store this as a new message. */
  readonly requireAllowed: () => void;
  /** Throws if the caller has disconnected. */
  readonly requireCaller: () => void;
}

interface ConditionalPublisherParts {
  readonly owner: OwnerRequests;
  readonly views: Pick<Views, 'vector'>;
  /** The number of voters. */
  readonly voters: number;
  /** Applies the rules for new messages, and throws if a rule refuses the message. */
  readonly admit: (author: string, message: ConditionalDraft) => Promise<AdmittedDraft>;
}

/**
 * The longest possible value of the version header. The size check uses this placeholder, because the real version is
 * not known yet.
 */
const longestVersion = String(Number.MAX_SAFE_INTEGER);

/** Serves conditional publishes at this node. */
export class ConditionalPublisher {
  readonly #parts: ConditionalPublisherParts;

  constructor(parts: ConditionalPublisherParts) {
    this.#parts = parts;
  }

  /**
   * Throws `KEY_CHANGED` if the condition is false, `INVALID_ARGUMENT` if the idempotency key belongs to another topic
   * or key, the errors of a publish, and the errors of `WorkerRequests`: only the owner of the topic's slot can decide.
   */
  async publish(author: string, request: ConditionalPublication): Promise<PublishIfResponse> {
    const { owner } = this.#parts;
    const { topic: group, key, idempotencyKey } = request.message;
    await owner.waitForStart();
    // A refusal is not thrown yet, because a retry has to succeed even if the rules have changed since its first
    // attempt.
    const admitted = await this.#admit(author, request);
    const [accepted, refusal] = admitted instanceof GrapevineError ? [undefined, admitted] : [admitted, undefined];
    try {
      request.requireCaller();
      const condition = { group, key, newest: request.newest, author, idempotencyKey };
      const response = await owner.confirmed({ type: 'publish-if', ...condition, draft: accepted?.draft });
      if (response.type !== 'decided') throw new RangeError(`Expected a verdict, found ${response.type}.`);
      if (refusal !== undefined && response.verdict.kind === 'unacceptable') throw refusal;
      return this.#responseOf(response.verdict, request);
    } finally {
      accepted?.end();
    }
  }

  async #admit(author: string, request: ConditionalPublication): Promise<AdmittedDraft | GrapevineError> {
    const { message, requireAllowed } = request;
    try {
      requireAllowed();
      const headers = { ...message.headers, [versionHeader]: longestVersion };
      const admitted = await this.#parts.admit(author, { ...message, headers });
      if (estimatedBytes(admitted.draft) <= maxPlannedBytes) return admitted;
      admitted.end();
      const detail =
        'The message of a conditional publish has to be smaller than 1 MiB, with its topic, keys and headers.';
      return new GrapevineError('PAYLOAD_TOO_LARGE', detail);
    } catch (error) {
      if (error instanceof GrapevineError) return error;
      throw error;
    }
  }

  #responseOf(verdict: Verdict, request: ConditionalPublication): PublishIfResponse {
    if (!('message' in verdict)) throw this.#errorOf(verdict.kind, request);
    const { message } = verdict;
    const { origin, seq } = message.entry;
    const [version, type] =
      'hadKey' in message
        ? [message.version, {}]
        : [versionOf(message.entry.headers), { contentType: message.entry.contentType }];
    const duplicate = verdict.kind === 'repeated';
    const heldBy = majorityOf(this.#parts.voters);
    return {
      // The id of a repeated publish may change: after a change of the owner, an earlier copy can still arrive.
      result: { ...knownEntry(message), duplicate, heldBy, idMayChange: duplicate, ...type },
      version,
      token: encodeToken(new Map([[origin, seq + 1]])),
    };
  }

  #errorOf(kind: Verdict['kind'], { message: { topic, key }, newest }: ConditionalPublication): GrapevineError {
    const name = JSON.stringify(key);
    if (kind === 'changed' || kind === 'changed-before') {
      const now = newest === null ? `The key ${name} exists.` : `The newest message of ${name} is not ${newest}.`;
      const before = `This condition on ${name} was false for an earlier attempt. Use a new idempotency key to try again.`;
      const detail = kind === 'changed' ? now : before;
      const extensions = { key, consistencyToken: encodeToken(this.#parts.views.vector()) };
      return new GrapevineError('KEY_CHANGED', detail, { extensions });
    }
    if (kind === 'too-many-refusals') {
      const detail = 'Too many conditional publishes of this caller were refused in the last minutes.';
      return new GrapevineError('RATE_LIMITED', detail, { retryAfterSeconds: 1 });
    }
    if (kind === 'reused') {
      // The caller may not be allowed to know that topic or key.
      const found = 'This idempotency key was used for a message with another topic or key.';
      return new GrapevineError('INVALID_ARGUMENT', `${found} Give each message an idempotency key of its own.`);
    }
    const detail =
      kind === 'ahead'
        ? `The newest message of ${name} has a time in the future, so no other can replace it. Check the clocks of the nodes, and wait or erase that message.`
        : `A message of ${name} cannot be read at present. Retry with the same idempotency key.`;
    return new GrapevineError('UNAVAILABLE', detail, { retryAfterSeconds: 1, extensions: { topic } });
  }
}
