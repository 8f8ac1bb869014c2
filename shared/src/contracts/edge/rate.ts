import { z } from 'zod';

/** The periods beyond a second for which a rate can have a limit, shortest first. */
export const longPeriods = [
  { option: 'perMinute', name: 'minute', seconds: 60 },
  { option: 'perHour', name: 'hour', seconds: 3_600 },
  { option: 'perDay', name: 'day', seconds: 86_400 },
] as const;

const requests = z.int().min(1).max(10_000_000);
const perSecond = requests.describe('Sustained requests per second.');
const burst = requests.describe('Requests that may arrive in a burst; at least `perSecond`.');
const limits = z.strictObject({
  perSecond: perSecond.optional(),
  burst: burst.optional(),
  perMinute: requests.optional().describe('Requests in a minute, which begins with the first of them.'),
  perHour: requests.optional().describe('Requests in an hour.'),
  perDay: z.int().min(1).max(1_000_000_000).optional().describe('Requests in 24 hours.'),
});

/** How many requests a caller may make. All of its limits apply. */
export type Rate = Readonly<z.output<typeof limits>>;

const burstFits = z.refine<Rate>(({ perSecond, burst }) => burst === undefined || burst >= (perSecond ?? Infinity), {
  path: ['burst'],
  error: 'expected at least as many as perSecond',
});

export const rateSchema = limits
  .check(burstFits)
  .refine((rate) => Object.keys(rate).length > 0, 'expected perSecond, perMinute, perHour or perDay');

export function rateWithDefaults(defaults: { readonly perSecond: number; readonly burst: number }) {
  const members = { perSecond: perSecond.default(defaults.perSecond), burst: burst.default(defaults.burst) };
  return limits.extend(members).check(burstFits).prefault({});
}

/** Returns a text that is equal for equal rates. Gateways that share a Redis use this text in their keys. */
export function rateId({ perSecond, burst = perSecond, perMinute, perHour, perDay }: Rate): string {
  return [perSecond, burst, perMinute, perHour, perDay].join('/').replace(/\/+$/, '');
}
