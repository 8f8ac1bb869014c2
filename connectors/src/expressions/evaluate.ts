/**
 * Runs only in an evaluator process: it replaces the clock and the random numbers of JavaScript, and may never return.
 */
import { hash } from 'node:crypto';
import { encodingHeader } from '@grapevine/client/binary-body.ts';
import { describeExpressionError } from '@grapevine/shared/config/connectors/expression-problems.ts';
import { defaultContentType } from '@grapevine/shared/contracts/messages/media-type.ts';
import jsonata from 'jsonata';
import type { Evaluation, Input, Verdict } from './evaluation.ts';

/**
 * The maximum depth of nested expressions (a recursive call takes about three levels), and the maximum length of a
 * list. These limits stop common mistakes sooner than the limits of the process do, and report a position.
 */
const limits = { stack: 2_000, sequence: 1_000_000 };
/** Bytes of a new body: the most that a node can be configured to accept. */
const maxBodyBytes = 1024 * 1024;
/** Characters of an error message, which can quote the message. */
const maxReasonLength = 500;

const SystemDate = Date;
/** The compiled expressions, by their text. The configuration limits their number. */
const compiled = new Map<string, jsonata.Expression>();
const isTrue = jsonata('$boolean($value)');

/** Returns the same verdict whenever it is called with the same evaluation. */
export async function evaluate({ expressions: { filter, body }, input }: Evaluation): Promise<Verdict> {
  let option = filter === undefined ? 'body' : 'filter';
  try {
    fixTimeAndRandomness(input);
    const value = parse(input);
    const variables = variablesOf(input);
    const run = (expression: string): Promise<unknown> =>
      compiled.getOrInsertComputed(expression, () => jsonata(expression, limits)).evaluate(value, variables);
    if (filter !== undefined && !(await isTrue.evaluate(null, { value: await run(filter) })))
      return { kind: 'filtered' };
    // An empty body deletes its key, and has to do so in the copy too.
    if (body === undefined || (input.text === '' && input.key !== undefined)) return { kind: 'unchanged' };
    option = 'body';
    return reshapedTo(await run(body));
  } catch (error) {
    const reason = `jsonata.${option}: ${describeExpressionError(error)}`;
    return { kind: 'failed', reason: reason.slice(0, maxReasonLength).toWellFormed() };
  }
}

/**
 * JSONata has no options for its clock and its random numbers. `$now`, `$millis` and `$toMillis` use `new Date()`;
 * `$random` and `$shuffle` use `Math.random`.
 */
function fixTimeAndRandomness({ timeMs = 0, seed }: Input): void {
  globalThis.Date = new Proxy(SystemDate, {
    construct: (_, parts) => Reflect.construct(SystemDate, parts.length === 0 ? [timeMs] : parts),
  });
  let draws = 0;
  Math.random = () => hash('sha256', `${draws++} ${seed}`, 'buffer').readUIntBE(0, 6) / 2 ** 48;
}

function variablesOf({ topic, key, headers, author, timeMs }: Input): Record<string, unknown> {
  const noTime = (): never => {
    throw new Error('the source of this message does not record its time');
  };
  return { topic, key, headers, author, ...(timeMs === undefined && { now: noTime, millis: noTime }) };
}

/**
 * Returns the body parsed as JSON, or as text if it is binary or not JSON. The content type is ignored, because
 * messages from other systems often have none.
 */
function parse({ text, headers }: Input): unknown {
  if (headers[encodingHeader]?.toLowerCase() === 'base64') return text;
  try {
    return JSON.parse(text, keepDigits);
  } catch (error) {
    if (error instanceof SyntaxError) return text;
    throw error;
  }
}

/** A double would change an id of 64 bits without notice, so such numbers become strings. */
function keepDigits(_name: string, value: unknown, { source = '' }: { source?: string } = {}): unknown {
  if (typeof value !== 'number' || Number.isSafeInteger(value)) return value;
  return !Number.isFinite(value) || /^-?\d+$/.test(source) ? source : value;
}

function reshapedTo(result: unknown): Verdict {
  if (result === undefined) throw new Error('the expression has no result for this message');
  const isText = typeof result === 'string';
  const text = isText ? result.toWellFormed() : JSON.stringify(result, requireJson);
  const bytes = Buffer.byteLength(text);
  if (bytes > maxBodyBytes) throw new Error(`the result has ${bytes} bytes; expected at most ${maxBodyBytes}`);
  return { kind: 'reshaped', body: { text, contentType: isText ? defaultContentType : 'application/json' } };
}

/**
 * A replacer that throws for functions, `NaN` and infinite numbers. `JSON.stringify` would write null for these
 * numbers, and the internals of JSONata for a JSONata function.
 */
function requireJson(name: string, value: unknown): unknown {
  if (typeof value === 'function' || name.startsWith('_jsonata_')) throw new Error('the result contains a function');
  if (typeof value === 'number' && !Number.isFinite(value)) throw new Error(`the result contains the number ${value}`);
  return value;
}
