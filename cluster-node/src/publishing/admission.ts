import type { Draft } from '@grapevine/shared/contracts/messages/message.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { EntryDraft } from '../log/entry-draft.ts';

export type Admitted =
  /** All messages fit within the limits. Call `end` once they are written, or their write has failed. */
  | { readonly end: () => void }
  /** The messages with the indexes `refused` exceed a limit, so no message may be written. */
  | { readonly refused: readonly number[]; readonly error: GrapevineError };

/** A new message that has passed all rules. Call `end` once it is written, or is not going to be. */
export interface AdmittedDraft {
  readonly draft: EntryDraft;
  readonly end: () => void;
}

/**
 * Decides whether the new messages of a publish fit within the limits on unsettled jobs. Both methods return undefined
 * if they have nothing to do.
 */
export interface Admission {
  /** Resolves when `admit` can decide about these messages. Never rejects. */
  prepare(messages: readonly Draft[]): Promise<unknown> | undefined;
  admit(drafts: readonly EntryDraft[]): Admitted | undefined;
}
