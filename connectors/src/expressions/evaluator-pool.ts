import type { ExpressionsConfig } from '@grapevine/shared/config/connectors/expressions-schema.ts';
import type { Evaluation, Input, Verdict } from './evaluation.ts';
import { Evaluator } from './evaluator.ts';

/**
 * Applies the expressions of one route or endpoint to a message. Throws if `signal` is aborted first, or if a later
 * attempt may succeed.
 */
export type Evaluate = (input: Input, signal: AbortSignal) => Promise<Verdict>;

/** The most evaluator processes of one service. At their memory limit, they leave the service a quarter of 1 GiB. */
const maxEvaluators = 3;

/** The evaluators that the routes or endpoints of a service share. They start when they are needed. */
export class EvaluatorPool {
  /** The evaluator that was used last is at the end, so that the others stay idle and end. */
  readonly #idle: Evaluator[] = [];
  /** At most one waiting call per route or endpoint. */
  readonly #waiting: (() => void)[] = [];
  #busy = 0;

  /**
   * Each of the returned functions evaluates one message at a time, so that a slow expression occupies only one
   * process.
   */
  evaluatorOf(expressions: ExpressionsConfig | undefined): Evaluate | undefined {
    if (expressions === undefined) return undefined;
    let last: Promise<unknown> = Promise.resolve();
    return (input, signal) => {
      const verdict = last.then(() => {
        signal.throwIfAborted();
        return this.#evaluate({ expressions, input });
      });
      last = verdict.catch(() => undefined);
      return verdict;
    };
  }

  async #evaluate(evaluation: Evaluation): Promise<Verdict> {
    if (this.#busy < maxEvaluators) this.#busy += 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    let evaluator = this.#idle.pop();
    try {
      while (evaluator?.hasEnded) evaluator = this.#idle.pop();
      evaluator ??= new Evaluator();
      return await evaluator.evaluate(evaluation);
    } finally {
      if (evaluator !== undefined) this.#idle.push(evaluator);
      const next = this.#waiting.shift();
      if (next === undefined) this.#busy -= 1;
      else next();
    }
  }
}
