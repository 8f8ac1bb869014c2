import { AsyncLocalStorage } from 'node:async_hooks';
import type { Attributes, Span, SpanKind, Tracing } from './tracing.ts';

interface Current {
  readonly tracing: Tracing;
  readonly span: Span;
}

/** The current span; undefined if the request is not traced. */
const current = new AsyncLocalStorage<Current>();

/** Runs `work` with `span` as the current span, including all asynchronous work that it starts. */
export function within(tracing: Tracing, span: Span, work: () => void): void {
  current.run({ tracing, span }, work);
}

/**
 * Runs `work` in a new child of the current span, and the child ends with `work`. `work` receives the `traceparent` for
 * its requests to other processes. Without a current span, only runs `work`.
 */
export function traced<Result>(
  name: string,
  kind: SpanKind,
  attributes: Attributes,
  work: (traceparent: string | undefined) => Promise<Result>,
): Promise<Result> {
  const above = current.getStore();
  if (above === undefined) return work(undefined);
  const { tracing } = above;
  return runIn({ tracing, span: tracing.begin(name, kind, above.span.traceparent, attributes) }, work);
}

async function runIn<Result>(
  { tracing, span }: Current,
  work: (traceparent: string) => Promise<Result>,
): Promise<Result> {
  try {
    const result = await current.run({ tracing, span }, () => work(span.traceparent));
    span.end();
    return result;
  } catch (error) {
    span.end({ failed: true });
    throw error;
  }
}
