/** Instances of bff-web tell each other which processes they reach, so that no report rests on one observer. */
import type { Silence } from '@grapevine/shared/health/host-facts.ts';
import { z } from 'zod';
import type { AskProcess } from './ask-process.ts';

export const observationsPath = '/observations';

const checksSchema = z.array(
  z.object({
    url: z.string().optional(),
    silentPort: z.int().optional(),
    kind: z.string().optional(),
    trouble: z.string().optional(),
  }),
);

export interface Observation {
  /** The host of the bff-web that has made the checks. */
  readonly observer: string;
  readonly checks: z.infer<typeof checksSchema>;
}

/** Returns undefined if that bff-web does not respond. */
export async function fetchChecks(
  url: string,
  ask: AskProcess,
  signal: AbortSignal,
): Promise<Observation['checks'] | undefined> {
  try {
    return checksSchema.parse(JSON.parse(await ask(url, observationsPath, { signal })));
  } catch {
    return undefined;
  }
}

/** Returns the processes at `urls` that at least one observer cannot reach. */
export function silencesIn(urls: readonly string[], observations: readonly Observation[]): Silence[] {
  const all = observations.flatMap(({ observer, checks }) => checks.map((check) => ({ ...check, observer })));
  const byUrl = Map.groupBy(all, ({ url }) => url);
  return urls.flatMap((url) => {
    const checks = byUrl.get(url) ?? [];
    const failures = checks.flatMap(({ observer, silentPort: port = 0, kind = '', trouble }) =>
      trouble === undefined ? [] : { observer, port, kind, trouble },
    );
    const reachedBy = checks.flatMap(({ observer, trouble }) => (trouble === undefined ? observer : []));
    return failures.length === 0 ? [] : { url, failures, reachedBy };
  });
}
