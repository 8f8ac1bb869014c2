import type { Context } from '@opentelemetry/api';
import type { Logger } from 'pino';
import type { TracingConfig } from '../config/schema.ts';
import {
  formatTraceparent,
  parseTraceparent,
  randomIdFlag,
  type TraceParent,
} from '../telemetry/tracing/traceparent.ts';
import type { Attributes, Span, SpanKind, Tracing } from '../telemetry/tracing/tracing.ts';

/** Spans that can wait for the collector, about 1 KB each; additional spans are dropped. */
const maxQueuedSpans = 4_096;
/** Milliseconds between two exports. */
const exportIntervalMs = 1_000;
/** Timeout for one export in milliseconds: a hanging collector must not delay the end of the process. */
const exportTimeoutMs = 2_000;
/** Concurrent exports. */
const maxExports = 4;

/**
 * Sets up tracing with OpenTelemetry over OTLP/HTTP. Returns undefined if no collector is configured; then the
 * libraries, which take 150 ms and 30 MB, are not loaded.
 */
export async function openTracing(
  { endpoint, ratio }: TracingConfig,
  service: { readonly name: string; readonly instance: string },
  logger: Logger,
): Promise<Tracing | undefined> {
  if (endpoint === undefined) return undefined;
  const [api, sdk, { OTLPTraceExporter }, { detectResources, envDetector, resourceFromAttributes }] = await Promise.all(
    [
      import('@opentelemetry/api'),
      import('@opentelemetry/sdk-trace'),
      import('@opentelemetry/exporter-trace-otlp-http'),
      import('@opentelemetry/resources'),
    ],
  );
  const report = (message: string): void => logger.warn({ reason: message }, 'could not export traces');
  const silent = (): void => {};
  api.diag.setLogger({ error: report, warn: silent, info: silent, debug: silent, verbose: silent });
  const exporter = new OTLPTraceExporter({
    url: endpoint,
    timeoutMillis: exportTimeoutMs,
    concurrencyLimit: maxExports,
  });
  const provider = new sdk.TracerProvider({
    // The services of one machine share their environment, so a service's name does not come from the environment.
    resource: detectResources({ detectors: [envDetector] }).merge(
      resourceFromAttributes({ 'service.name': service.name, 'service.instance.id': service.instance }),
    ),
    sampler: new sdk.ParentBasedSampler({ root: new sdk.TraceIdRatioBasedSampler(ratio) }),
    spanProcessors: [
      new sdk.BatchSpanProcessor({
        exporter,
        maxQueueSize: maxQueuedSpans,
        scheduledDelayMillis: exportIntervalMs,
        exportTimeoutMillis: exportTimeoutMs,
      }),
    ],
  });
  const tracer = provider.getTracer('grapevine');
  const kinds: Readonly<Record<SpanKind, number>> = {
    server: api.SpanKind.SERVER,
    client: api.SpanKind.CLIENT,
    internal: api.SpanKind.INTERNAL,
  };
  const below = (parent: TraceParent | undefined): Context => {
    if (parent === undefined) return api.ROOT_CONTEXT;
    const { traceId, spanId, flags: traceFlags } = parent;
    return api.trace.setSpanContext(api.ROOT_CONTEXT, { traceId, spanId, traceFlags, isRemote: true });
  };
  return {
    name: 'traces',
    begin: (name, kind, traceparent, attributes: Attributes = {}): Span => {
      const parent = parseTraceparent(traceparent);
      const span = tracer.startSpan(name, { kind: kinds[kind], attributes }, below(parent));
      const { traceId, spanId, traceFlags } = span.spanContext();
      return {
        traceId,
        // The library supports only the sampled flag.
        traceparent: formatTraceparent({ traceId, spanId, flags: traceFlags | ((parent?.flags ?? 0) & randomIdFlag) }),
        end: (outcome = {}) => {
          if (outcome.name !== undefined) span.updateName(outcome.name);
          if (outcome.attributes !== undefined) span.setAttributes(outcome.attributes);
          if (outcome.failed === true) span.setStatus({ code: api.SpanStatusCode.ERROR });
          span.end();
        },
      };
    },
    // `shutdown` rejects if the last export fails, which must not change the exit code of the process.
    stop: () => provider.shutdown().catch((error: unknown) => report(String(error))),
  };
}
