/** What the client needs from `grapevine/encryption`, which only applications that use it have to ship. */
import type { Draft, Message } from './message.ts';
import type { DeadLetterPage } from './queues/dead-letters.ts';
import type { Job } from './queues/job.ts';
import type { JobStatusData } from './queues/job-status.ts';

/** The content type of an encrypted body. */
export const sealedType = 'application/vnd.grapevine.sealed';

/** What `encryption` of `grapevine/encryption` returns. Several clients can share it. */
export interface Encryption {
  /**
   * Decrypts a body that did not come through a client, such as the body of a webhook. `topic` is where the message was
   * published. Throws `DecryptionFailed`.
   *
   * @example
   * const { body } = await sealed.open<{ name: string }>('patients/eu', await request.text());
   */
  open<Body = unknown>(topic: string, text: string): Promise<Pick<Message<Body>, 'body' | 'bytes' | 'contentType'>>;
  /**
   * Decrypts the `stack` of a failed attempt of a group's job. Throws `DecryptionFailed`.
   *
   * @example
   * console.error(await sealed.openStack('invoices', stack));
   */
  openStack(group: string, text: string): Promise<string>;
  /** What the client uses to encrypt and decrypt. Applications do not use it. */
  readonly sealing: object;
}

/** Encrypts (seals) what the client sends, and decrypts (opens) what it receives. Other topics pass unchanged. */
export interface Sealing {
  /** Calls that are made in one turn of the event loop end together, and all calls end in their order. */
  seal(draft: Draft): Promise<Draft>;
  /** Undoes `seal`. Never rejects: a draft whose key is gone stays sealed, and can still be sent. */
  unseal(draft: Draft): Promise<Draft>;
  /** Opens the messages among `items`. Never rejects: a message that cannot be opened gets an `error`. */
  openAll<Item>(items: readonly Item[]): Promise<readonly Item[]>;
  /** Opens a job in place. Throws its `error`, or why its result could not be sealed. */
  openJob(group: string, job: Job): Promise<JobSealer | undefined>;
  /** Never rejects: `reason` says what could not be opened. */
  openStatus(group: string, status: JobStatusData): Promise<JobStatusData>;
  openDeadLetters(group: string, page: DeadLetterPage): Promise<DeadLetterPage>;
}

/** Seals what a worker says about one job. */
export interface JobSealer {
  progress(json: string): Promise<string>;
  settlement<Settlement extends Partial<Record<'result' | 'reason' | 'stack', string | undefined>>>(
    settlement: Settlement,
  ): Promise<Settlement>;
}

/** Throws `TypeError` for another value, such as `{ topics, keys }`, with which the client would send plain text. */
export function sealingOf({ encryption }: { readonly encryption?: Encryption | undefined }): Sealing | undefined {
  if (encryption && !encryption.sealing) throw new TypeError('Expected what encryption() returns as encryption.');
  return encryption?.sealing as Sealing | undefined;
}

/** Returns `items`, and if the client has encryption, with the messages among them opened. */
export function opened<Item>(
  { sealing }: { readonly sealing: Sealing | undefined },
  items: readonly Item[],
): readonly Item[] | Promise<readonly Item[]> {
  return sealing?.openAll(items) ?? items;
}
