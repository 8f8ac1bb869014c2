import { type Draft, type Message, unsentFrom } from '../message.ts';
import type { DeadLetter, DeadLetterPage } from '../queues/dead-letters.ts';
import type { Job } from '../queues/job.ts';
import type { JobStatusData } from '../queues/job-status.ts';
import { type JobSealer, type Sealing, sealedType } from '../sealing.ts';
import { endOfTurn } from '../transport/end-of-turn.ts';
import type { Key, Keyring } from './keyring.ts';
import { jobSealer, openReason, openStatus } from './sealed-jobs.ts';
import { openBody, sealDraft, topicsOf } from './sealed-messages.ts';
import { keyIdOf } from './sealed-text.ts';

/**
 * Tasks that start in the same turn of the event loop also end in one turn, in the order in which they started, and
 * after the tasks of earlier turns. The publisher keeps the order of messages only if they reach it in this way.
 */
class SameTurn {
  /** The work that has started in this turn. */
  #started: Promise<unknown>[] | undefined;
  /** Resolves when all work so far has ended. */
  #ended: Promise<unknown> = Promise.resolve();

  async add<Result>(work: Promise<Result>): Promise<Result> {
    if (this.#started === undefined) {
      const started = [this.#ended];
      this.#started = started;
      this.#ended = endOfTurn().then(async () => {
        this.#started = undefined;
        await Promise.all(started);
      });
    }
    // The caller gets the error, but only in its turn.
    this.#started.push(work.catch(() => undefined));
    await this.#ended;
    return work;
  }
}

/** Decides what is sealed, and with which key. */
export class TopicSealing implements Sealing {
  readonly #patterns: readonly string[];
  readonly #keyring: Keyring;
  readonly #keyIdFor: (topic: string) => string;
  readonly #turns = new SameTurn();

  constructor(patterns: readonly string[], keyring: Keyring, keyIdFor: (topic: string) => string) {
    this.#patterns = patterns;
    this.#keyring = keyring;
    this.#keyIdFor = keyIdFor;
  }

  seal(draft: Draft): Promise<Draft> {
    // Plain messages wait too, so that they do not overtake sealed messages.
    const staysPlain = !this.#covers(draft.topic) || (draft.body === '' && Boolean(draft.key));
    const sealing = async () => (staysPlain ? draft : sealDraft(await this.#keyFor(draft.topic), draft));
    return this.#turns.add(sealing());
  }

  async unseal(draft: Draft): Promise<Draft> {
    const { topic, body, contentType, headers = {}, idempotencyKey } = draft;
    if (contentType !== sealedType) return draft;
    const plain = await openBody(this.#keyring, topic, body, headers).catch(() => undefined);
    return { ...draft, ...plain, idempotencyKey };
  }

  openAll<Item>(items: readonly Item[]): Promise<readonly Item[]> {
    return Promise.all(items.map((item) => (isMessage(item) ? this.#open(item) : item)));
  }

  async openJob(group: string, job: Job): Promise<JobSealer | undefined> {
    const { id, topic, author, body, contentType, headers, key, endsKey, createdAt } = job;
    const stored = { id, topic, author, body, contentType, headers, key, endsKey, createdAt };
    if (this.#needsOpening(stored)) {
      // The worker's listeners can see the job while its key is being requested, or if the key is missing. So the
      // ciphertext is removed first.
      Object.assign(job, { body: undefined, bytes: undefined, text: '', sealed: stored });
      const draft = await openBody(this.#keyring, topic, body, headers).catch((error: Error) => {
        Object.assign(job, { error });
        throw error;
      });
      Object.assign(job, contentOf(draft), { text: draft.body });
    } else if (!this.#covers(group) && !this.#covers(topic)) return undefined;
    // The result is sealed with the job's key: the client that added the job has that key, but may not have a newer
    // key.
    const keyId = job.sealed && keyIdOf(body);
    return jobSealer(await (keyId === undefined ? this.#keyFor(topic) : this.#keyring.find(keyId)), group);
  }

  openStatus(group: string, status: JobStatusData): Promise<JobStatusData> {
    return openStatus(this.#keyring, group, status, this.#covers(group));
  }

  async openDeadLetters(group: string, page: DeadLetterPage): Promise<DeadLetterPage> {
    const open = async (sealed: DeadLetter): Promise<DeadLetter> => {
      const { topic, text, key } = sealed;
      const letter = { ...sealed, reason: await openReason(this.#keyring, group, sealed.reason) };
      if (!(this.#covers(topic) || keyIdOf(text)) || (text === '' && key)) return letter;
      return openBody(this.#keyring, `${group}.dead`, text, { 'grapevine-dead-topic': topic }).then(
        ({ body }) => ({ ...letter, text: body }),
        (error: Error) => ({ ...letter, text: '', error }),
      );
    };
    return { ...page, deadLetters: await Promise.all(page.deadLetters.map(open)) };
  }

  async #open<Stored extends Message>(sealed: Stored): Promise<Stored> {
    if (!this.#needsOpening(sealed)) return sealed;
    const { bytes: _bytes, ...message } = sealed;
    const content = await openBody(this.#keyring, sealed.topic, sealed.body, sealed.headers).then(
      contentOf,
      (error: Error) => ({ body: undefined, error }),
    );
    return { ...message, ...content, sealed } as unknown as Stored;
  }

  /** A message that ends a key is never encrypted, because the node has to see that its body is empty. */
  #needsOpening({ topic, contentType, headers, endsKey }: Message): boolean {
    return !endsKey && (contentType === sealedType || topicsOf(topic, headers).some((one) => this.#covers(one)));
  }

  #covers(name: string): boolean {
    return this.#patterns.some((one) => (one.endsWith('*') ? `${name}`.startsWith(one.slice(0, -1)) : one === name));
  }

  #keyFor(topic: string): Promise<Key> {
    return this.#keyring.find(this.#keyIdFor(topic));
  }
}

/** Subscriptions also have other items, such as erasures. */
function isMessage<Item>(item: Item): item is Item & Message {
  return 'contentType' in (item as object);
}

function contentOf(draft: Draft): Pick<Message, 'body' | 'bytes' | 'contentType' | 'headers'> {
  const { body, bytes, contentType, headers } = unsentFrom(draft);
  return { body, ...(bytes && { bytes }), contentType, headers };
}
