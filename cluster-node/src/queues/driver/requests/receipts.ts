import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Receipt } from '../../core/events.ts';
import type { Token } from '../../core/records/records.ts';

const attemptLimit = limits.attempts + 1;

/**
 * The receipt of a delivery as text, which clients send back. The last number contains the attempt and, for repeated
 * jobs, the time of the run in seconds.
 */
export function receiptText({ origin, seq, token, attempt, runMs = 0 }: Receipt): string {
  const last = Math.floor(runMs / 1_000) * attemptLimit + attempt;
  return [origin, seq, token.epoch, token.counter, last].join('.');
}

/** `text` has the form that `receiptSchema` requires. */
export function parseReceipt(text: string): Receipt {
  const [origin = '', ...numbers] = text.split('.');
  const [seq = 0, epoch = 0, counter = 0, last = 0] = numbers.map(Number);
  const receipt = { origin, seq, token: { epoch, counter }, attempt: last % attemptLimit };
  const runMs = Math.floor(last / attemptLimit) * 1_000;
  return runMs === 0 ? receipt : { ...receipt, runMs };
}

/**
 * Deliveries that one owner can number. At a million per second, that is enough for 12 days, after which a restart is
 * harmless.
 */
const counterBits = 40n;

/** The token as one number, in decimal digits, so that any resource can compare it. */
export function fencingToken({ epoch, counter }: Token): string {
  return ((BigInt(epoch) << counterBits) | BigInt(counter)).toString();
}
