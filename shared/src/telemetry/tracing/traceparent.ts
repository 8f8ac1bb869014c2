/** Header that passes a trace from one process to the next (W3C Trace Context). */
export const traceparentHeader = 'traceparent';
/** Data of other tracing systems about the same trace. Valid only together with a valid `traceparent`. */
export const tracestateHeader = 'tracestate';

/** The parent span in a `traceparent` header. */
export interface TraceParent {
  /** 32 hexadecimal digits. */
  readonly traceId: string;
  /** 16 hexadecimal digits. */
  readonly spanId: string;
  readonly flags: number;
}

/** Set if the parent span is recorded. */
export const sampledFlag = 1;
/** Set if the trace id is random; applies to every span of the trace. */
export const randomIdFlag = 2;
const knownFlags = sampledFlag | randomIdFlag;

/** Later versions may add fields at the end, after another dash. */
const pattern = /^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/;
const ownVersion = '00';
const forbiddenVersion = 'ff';

/** Parses a header (W3C Trace Context, section 4.3). Returns undefined if it is invalid and must be ignored. */
export function parseTraceparent(header: unknown): TraceParent | undefined {
  if (typeof header !== 'string') return undefined;
  const [, version, traceId = '', spanId = '', flags = '', rest] = pattern.exec(header) ?? [];
  if (version === undefined || version === forbiddenVersion) return undefined;
  if (version === ownVersion && rest !== undefined) return undefined;
  if (/^0+$/.test(traceId) || /^0+$/.test(spanId)) return undefined;
  return { traceId, spanId, flags: Number.parseInt(flags, 16) & knownFlags };
}

/** Formats a header in the version that this process supports, whatever version was received. */
export function formatTraceparent({ traceId, spanId, flags }: TraceParent): string {
  return `${ownVersion}-${traceId}-${spanId}-${flags.toString(16).padStart(2, '0')}`;
}
