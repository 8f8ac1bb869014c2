/** GraphQL's `HostComparison`. */
import { z } from 'zod';

export const hostFields = `hosts {
  observer unchecked notes
  silences { url reachedBy failures { observer port kind trouble } }
  rejectedFiles { host path flaw }
  differences { option isSetting state variants { hosts path ageSeconds } }
}`;

const names = z.array(z.string()).readonly();

const failureSchema = z.object({ observer: z.string(), port: z.int(), kind: z.string(), trouble: z.string() });
export type Failure = z.infer<typeof failureSchema>;

const silenceSchema = z.object({ url: z.string(), reachedBy: names, failures: z.array(failureSchema).readonly() });
export type Silence = z.infer<typeof silenceSchema>;

const variantSchema = z.object({ hosts: names, path: z.string(), ageSeconds: z.number() });
export type Variant = z.infer<typeof variantSchema>;

const differenceSchema = z.object({
  option: z.string(),
  isSetting: z.boolean(),
  state: z.string(),
  variants: z.array(variantSchema).readonly(),
});
export type Difference = z.infer<typeof differenceSchema>;

export const hostFactsSchema = z.object({
  observer: z.string(),
  unchecked: names,
  notes: names,
  silences: z.array(silenceSchema).readonly(),
  rejectedFiles: z.array(z.object({ host: z.string(), path: z.string(), flaw: z.string() })).readonly(),
  differences: z.array(differenceSchema).readonly(),
});
export type HostFacts = z.infer<typeof hostFactsSchema>;
