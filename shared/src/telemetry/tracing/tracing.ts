import type { Stoppable } from '../../process/lifecycle.ts';

export type SpanKind = 'server' | 'client' | 'internal';
export type Attributes = Readonly<Record<string, string | number>>;

/** An open span of this process. */
export interface Span {
  /** 32 hexadecimal digits; the same in all processes. */
  readonly traceId: string;
  /** The `traceparent` header for requests within this span (W3C Trace Context, section 3.2). */
  readonly traceparent: string;
  /** Ends the span. `name` replaces its first name; `failed` marks it as an error. */
  end(outcome?: { readonly name?: string; readonly failed?: boolean; readonly attributes?: Attributes }): void;
}

/**
 * Creates spans and sends them to a collector. Spans that cannot be sent are dropped, so tracing never blocks requests.
 */
export interface Tracing extends Stoppable {
  /**
   * Begins a span as a child of `traceparent`, whose sampled flag decides whether the span is recorded. If
   * `traceparent` is missing or invalid, begins a new trace, which is sampled with the configured ratio.
   */
  begin(name: string, kind: SpanKind, traceparent: string | undefined, attributes?: Attributes): Span;
}
