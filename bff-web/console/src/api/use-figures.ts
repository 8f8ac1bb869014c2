import { useEffect, useState } from 'preact/hooks';
import type { Figures, Service } from './figures.ts';
import { type ApiError, apiErrorOf, ask } from './graphql.ts';

/** Milliseconds between two requests; equal to the server's sampling interval. */
const everyMs = 5_000;
const firstMs = 1_500;
/** The charts show 15 minutes. */
const maxSamples = 180;

export interface Sampled {
  /** The statistics of the last 15 minutes. */
  readonly figures: readonly Figures[];
  /** The gateways and BFFs; undefined before the first response, and after an error. */
  readonly services: readonly Service[] | undefined;
  /** Why the last request failed. */
  readonly problem: ApiError | undefined;
}

/** Returns what the server samples every few seconds. Loads all statistics first, then only new samples. */
export function useFigures(): Sampled {
  const [figures, setFigures] = useState<readonly Figures[]>([]);
  const [services, setServices] = useState<readonly Service[] | undefined>();
  const [problem, setProblem] = useState<ApiError | undefined>();
  useEffect(() => {
    let last = 0;
    const load = async (): Promise<void> => {
      const since = last === 0 ? null : new Date(last).toISOString();
      const { cluster } = await ask('figures', { since });
      setProblem(undefined);
      setServices(cluster.services);
      const fresh = cluster.figures.map((one) => ({ ...one, at: Date.parse(one.at) })).filter(({ at }) => at > last);
      last = fresh.at(-1)?.at ?? last;
      if (fresh.length > 0) setFigures((before) => [...before, ...fresh].slice(-maxSamples));
    };
    const update = (): void => void load().catch((error: unknown) => setProblem(apiErrorOf(error)));
    update();
    // A cluster that has just started has no samples yet, but will have one soon.
    const timers = [setInterval(update, everyMs), setTimeout(update, firstMs)];
    return () => timers.forEach(clearTimeout);
  }, []);
  return { figures, services: problem === undefined ? services : undefined, problem };
}
