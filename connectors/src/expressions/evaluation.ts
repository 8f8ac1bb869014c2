/** What a connector and its evaluator processes send each other. */
import type { ExpressionsConfig } from '@grapevine/shared/config/connectors/expressions-schema.ts';

/** A message as expressions see it. */
export interface Input {
  readonly text: string;
  readonly topic: string;
  readonly key: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly author: string | undefined;
  /** What `$now()` returns, in milliseconds since 1970. Undefined if the source of the message records no time. */
  readonly timeMs: number | undefined;
  /** Determines the values of `$random()`. The same for every attempt. */
  readonly seed: string;
}

export interface Evaluation {
  readonly expressions: ExpressionsConfig;
  readonly input: Input;
}

export interface Body {
  readonly text: string;
  readonly contentType: string;
}

export type Verdict =
  | { readonly kind: 'unchanged' }
  | { readonly kind: 'filtered' }
  | { readonly kind: 'reshaped'; readonly body: Body }
  /** Another attempt would fail too. */
  | { readonly kind: 'failed'; readonly reason: string };

/**
 * Resident memory of an evaluator, in MiB. Node itself takes up to 110; the rest holds the largest message many times.
 */
export const maxMemoryMiB = 256;

/** The signal with which an evaluator ends itself says which limit it has reached. */
export const limitSignals = { time: 'SIGALRM', memory: 'SIGUSR2' } as const;
