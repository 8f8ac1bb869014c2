/**
 * The prices, in points, that parsing and validation charge to the quota `endUsers.parsingPerSecond`. At worst, a point
 * takes about 3 µs of CPU time, so the default quota gives an end user a tenth of a BFF's CPU time.
 */
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/** Charges parsing points to an end user. Services have no quota, so their `Spend` is undefined. */
export type Spend = ((points: number) => void) | undefined;

export const points = {
  jsonValue: 1,
  jsonCharacter: 1 / 250,
  documentCharacter: 1 / 20,
  documentToken: 2,
  /** Setting up the rules takes as long for the shortest document as for any other. */
  validation: 100,
  /** Each error has a stack trace, and may search the schema for similar names. */
  validationError: 30,
  comparedPair: 1 / 2,
  /** Each field of introspection is resolved for many types or fields of the schema. */
  introspectionField: 50,
  /** One request can start a read for each item of a list, and each read that a quota refuses gets its own error. */
  nestedRead: 15,
  /** Each message of a stream gets its own response or error, but the gateway's rate does not count it as a request. */
  streamedMessage: 8,
  /** An item of an outbox gets a separate error, which takes long to build even for `{}`. */
  invalidItem: 40,
} as const;

/**
 * JSON with fewer characters is not charged: parsing it takes less time than the rest of its request, which the
 * gateway's rate already limits.
 */
export const freeJsonCharacters = 1_000;

/** The most values in one request. The largest batch of messages, each with all its headers, has half as many. */
const maxValues = 20_000;

const [quote, backslash, comma, bracket, brace] = Buffer.from('"\\,[{');

/** Charges for a JSON text and for checking its values. Throws `PAYLOAD_TOO_LARGE` if there are too many values. */
export function spendOnJson(spend: Spend, text: string): void {
  if (spend === undefined || text.length < freeJsonCharacters) return;
  spendOnValues(spend, text.length, () => countValues(text));
}

/** Like `spendOnJson`, for any format, such as protobuf. `count` may stop above its argument, or throw. */
export function spendOnValues(spend: Spend, length: number, count: (limit: number) => number): void {
  if (spend === undefined) return;
  // The price if counting fails.
  let values = Math.min(length, maxValues);
  try {
    values = count(maxValues);
  } finally {
    spend(length * points.jsonCharacter + values * points.jsonValue);
  }
  if (values <= maxValues) return;
  throw new GrapevineError('PAYLOAD_TOO_LARGE', `Expected at most ${maxValues} values in a request of an end user.`);
}

/** Every value but the outermost follows a comma or an opening bracket. Stops counting above the limit. */
function countValues(text: string): number {
  let values = 1;
  let isInString = false;
  for (let i = 0; i < text.length && values <= maxValues; i++) {
    const code = text.charCodeAt(i);
    if (code === quote) isInString = !isInString;
    else if (isInString) i += code === backslash ? 1 : 0;
    else if (code === comma || code === bracket || code === brace) values++;
  }
  return values;
}
