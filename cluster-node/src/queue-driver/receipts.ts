import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Receipt } from '../queues/events.ts';
import type { Token } from '../queues/records.ts';

const attemptLimit = limits.attempts + 1;
/** Hexadecimal digits. */
const originLength = 32;
const digit0 = 0x30;
let lastOrigin = '-';

/**
 * The receipt of a delivery as text, which clients send back. The last number contains the attempt and, for repeated jobs, the time of the
 * run in seconds.
 */
export function receiptText({ origin, seq, token, attempt, runMs = 0 }: Receipt): string {
  const last = Math.floor(runMs / 1_000) * attemptLimit + attempt;
  // Unlike a template, `join` makes a text in one piece. `JSON.stringify` takes three times as long if one text of a response is not.
  return [origin, seq, token.epoch, token.counter, last].join('.');
}

/** `text` has the form that `receiptSchema` requires. */
export function parseReceipt(text: string): Receipt {
  // Most receipts of a request are from the same log. The maps that its origin is looked up in are faster with the same text.
  const origin = text.slice(0, originLength);
  if (origin !== lastOrigin) lastOrigin = origin;
  let at = originLength;
  /** Reads up to the next dot or the end. */
  const next = (): number => {
    let value = 0;
    for (;;) {
      const digit = text.charCodeAt(++at) - digit0;
      if (!(digit >= 0)) return value;
      value = value * 10 + digit;
    }
  };
  const [seq, epoch, counter, last] = [next(), next(), next(), next()];
  const receipt = { origin: lastOrigin, seq, token: { epoch, counter }, attempt: last % attemptLimit };
  const runMs = Math.floor(last / attemptLimit) * 1_000;
  return runMs === 0 ? receipt : { ...receipt, runMs };
}

/** Deliveries that one owner can number. At a million per second, that is enough for 12 days, after which a restart is harmless. */
const counterBits = 40n;

/** The token as one number, in decimal digits, so that any resource can compare it. */
export function fencingToken({ epoch, counter }: Token): string {
  return ((BigInt(epoch) << counterBits) | BigInt(counter)).toString();
}
