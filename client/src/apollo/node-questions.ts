import { parse } from 'graphql';
import { count, present } from '../documents/texts.ts';
import { keepTrying } from '../reading/keep-trying.ts';
import { briefMs, unlessAborted } from '../transport/retry.ts';
import { Failure } from './failure.ts';
import type { Forward, Operation, Result, Variables } from './link-types.ts';
import { objectAt } from './position-fields.ts';
import { changed } from './read-pages.ts';

/** The consistency token of any page marks the current position of all topics, so any topic name will do. */
const anyTopic = 'grapevine';

/** Only nodes know what a token means, so a subscription asks a node, with the context of its own operation. */
export class NodeQuestions {
  readonly #operation: Operation;
  readonly #forward: Forward;

  constructor(operation: Operation, forward: Forward) {
    this.#operation = operation;
    this.#forward = forward;
  }

  /** Returns the current position, as a consistency token. */
  presentPosition(signal: AbortSignal): Promise<string> {
    return this.#ask(present, { topic: anyTopic }, (data) => objectAt(data, ['messages']).consistencyToken, signal);
  }

  /** Returns how many messages follow a position. */
  missed(topic: unknown, since: string, signal: AbortSignal): Promise<number> {
    return this.#ask(count, { topic, since }, (data) => objectAt(data, ['messageCount']).count, signal);
  }

  /** Waits for the end of an outage. The application's HTTP link may have no timeout, so each attempt has one. */
  #ask<Value>(text: string, variables: Variables, valueIn: (data: unknown) => Value | undefined, signal: AbortSignal) {
    let attempts = 0;
    return keepTrying(async () => {
      const result = await this.#send(text, variables, briefMs * ++attempts, signal);
      const value = valueIn(result.data);
      if (value === undefined) throw new Failure(result);
      return value;
    }, signal);
  }

  #send(text: string, variables: Variables, timeoutMs: number, signal: AbortSignal): Promise<Result> {
    const request = { query: parse(text), text, variables, extensions: {} };
    const operation = changed(this.#operation, { ...request, operationName: undefined, operationType: 'query' });
    let asking: { unsubscribe(): void } | undefined;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const response = new Promise<Result>((resolve, reject) => {
      timer = setTimeout(() => resolve({}), timeoutMs);
      asking = this.#forward(operation).subscribe({
        next: resolve,
        error: (error) => reject(new Failure(error)),
        complete: () => resolve({}),
      });
    });
    return unlessAborted(response, signal).finally(() => {
      clearTimeout(timer);
      asking?.unsubscribe();
    });
  }
}
