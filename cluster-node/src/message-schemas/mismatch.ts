import { below } from './json-pointer.ts';

/** Why a value does not match a schema. */
export interface Mismatch {
  /** JSON Pointer to the part of the value that does not match. */
  readonly pointer: string;
  readonly reason: string;
}

/** A mismatch before it is put into words. Most are never shown, because another alternative matches. */
export type Failure =
  | { readonly reason: string /** The property that the reason ends with. */; readonly name?: string }
  | { readonly step: string | number; readonly inner: Failure }
  | { readonly keyword: 'anyOf' | 'oneOf'; readonly alternatives: readonly Failure[] };

/** Longest reason, in characters. */
const maxShown = 200;
/** Failed alternatives that are looked at for one reason. There can be millions of nested alternatives. */
const maxAlternatives = 100;

/** `pointer` is the location of the value that failed. */
export function mismatchOf(failure: Failure, pointer = ''): Mismatch {
  if ('step' in failure) return mismatchOf(failure.inner, below(pointer, failure.step));
  if ('reason' in failure) {
    const { reason, name } = failure;
    return { pointer, reason: brief(name === undefined ? reason : `${reason} ${JSON.stringify(name)}`) };
  }
  const causes = causesOf(failure, pointer).take(maxAlternatives);
  const reasons = new Set(causes.map((cause) => `${cause.pointer} ${cause.reason}`.trim()));
  return { pointer, reason: brief(`must match a schema in ${failure.keyword}: ${[...reasons].join(', or ')}`) };
}

function* causesOf(failure: Failure, pointer: string): Generator<Mismatch, undefined> {
  if ('step' in failure) yield* causesOf(failure.inner, below(pointer, failure.step));
  else if ('reason' in failure) yield mismatchOf(failure, pointer);
  else for (const alternative of failure.alternatives) yield* causesOf(alternative, pointer);
}

function brief(text: string): string {
  return text.length > maxShown ? `${text.slice(0, maxShown).toWellFormed()}…` : text;
}
