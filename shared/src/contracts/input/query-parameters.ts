/** Query parameters that several operations share. Each parameter is a text that occurs at most once. */
import { z } from 'zod';
import { limits } from '../limits.ts';
import { expected } from './expected.ts';
import { wholeNumber } from './whole-number.ts';

/** Sequence numbers and sizes take six bytes on disk and wire. */
export const sizeParameter = wholeNumber(0, 2 ** 48 - 1);
/** Milliseconds since 1970, up to the highest value of a clock. */
export const timeParameter = wholeNumber(0, 2 ** 48 - 1);
export const limitParameter = wholeNumber(1, limits.pageSize).default(limits.defaultPageSize);
export const textParameter = z.string(expected('one value'));
/** Texts with commas between them. */
export const listParameter = textParameter.transform((text) => text.split(','));

/** JSON, which the handler has to check further. */
export const jsonParameter = textParameter.transform((input, context): unknown => {
  try {
    return JSON.parse(input);
  } catch {
    context.addIssue({ code: 'custom', message: expected('JSON').error({ input }) });
    return z.NEVER;
  }
});

/** `true` or `false`, the default. */
export const flagParameter = z
  .enum(['true', 'false'], expected('true or false'))
  .default('false')
  .transform((text) => text === 'true');

/** Default time for which a request waits for its consistency token, in milliseconds: several rounds of gossip. */
export const defaultWaitMs = 1_000;

/**
 * A node serves a request with these parameters once it has everything that the token covers, and throws `NOT_YET`
 * after `waitMs`.
 */
export const consistentQuery = z.strictObject({
  consistency: textParameter.optional(),
  waitMs: wholeNumber(0, limits.waitMs).default(defaultWaitMs),
});
