import { parse } from 'graphql';
import { count, present } from '../documents/texts.ts';
import { keepTrying } from '../reading/keep-trying.ts';
import { briefMs, unlessAborted } from '../transport/retry.ts';
import { endedBy } from '../transport/when-aborted.ts';
import { Failure } from './failure.ts';
import type { Forward, Operation, Result, Variables } from './link-types.ts';
import { objectAt } from './position-fields.ts';
import { changed } from './read-pages.ts';

/** A token of any page stands for the present in all topics. */
const anyTopic = 'grapevine';

/** Only nodes know what a token means, so a subscription asks them, with the context of its own operation. */
export class NodeQuestions {
  readonly #operation: Operation;
  readonly #forward: Forward;

  constructor(operation: Operation, forward: Forward) {
    this.#operation = operation;
    this.#forward = forward;
  }

  /** Returns the position of the present. Waits for the end of an outage. */
  presentPosition(signal: AbortSignal): Promise<string> {
    return keepTrying(async () => {
      const result = await this.#ask(present, { topic: anyTopic }, signal);
      const token = objectAt(result.data, ['messages']).consistencyToken;
      if (token === undefined) throw new Failure(result);
      return token;
    }, signal);
  }

  /** Returns how many messages follow a position. Waits for the end of an outage. */
  missed(topic: unknown, since: string, signal: AbortSignal): Promise<number> {
    return keepTrying(() => this.#count(topic, since, signal), signal);
  }

  /** Like `missed`, but returns undefined if the question fails or is slow. */
  async missedIfKnown(topic: unknown, since: string, signal: AbortSignal): Promise<number | undefined> {
    const ended = endedBy(signal);
    const timer = setTimeout(() => ended.abort(), briefMs);
    const missed = await this.#count(topic, since, ended.signal).catch(() => undefined);
    clearTimeout(timer);
    ended.abort();
    return missed;
  }

  async #count(topic: unknown, since: string, signal: AbortSignal): Promise<number> {
    const result = await this.#ask(count, { topic, since }, signal);
    const missed = objectAt(result.data, ['messageCount']).count;
    if (missed === undefined) throw new Failure(result);
    return missed;
  }

  #ask(text: string, variables: Variables, signal: AbortSignal): Promise<Result> {
    const request = { query: parse(text), text, variables, extensions: {} };
    const operation = changed(this.#operation, { ...request, operationName: undefined, operationType: 'query' });
    let asking: { unsubscribe(): void } | undefined;
    const response = new Promise<Result>((resolve, reject) => {
      asking = this.#forward(operation).subscribe({
        next: resolve,
        error: (error) => reject(new Failure(error)),
        complete: () => resolve({}),
      });
    });
    return unlessAborted(response, signal).finally(() => asking?.unsubscribe());
  }
}
