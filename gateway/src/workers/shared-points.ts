import { rateId, rateSchema } from '@grapevine/shared/contracts/edge/rate.ts';
import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import type { OpenPointStore, PointStore, PointsTaken } from '../limit/point-store.ts';
import type { Dialogue } from './dialogue.ts';

/** A worker's request for points. */
export const pointsQuestionSchema = z.object({
  kind: z.literal('points'),
  /** Name of the rate. */
  name: z.string(),
  rate: rateSchema,
  maxKeys: z.int(),
  key: z.string(),
  points: z.int(),
  spare: z.int(),
});
export type PointsQuestion = z.infer<typeof pointsQuestionSchema>;

const pointsTakenSchema = z.object({
  granted: z.number(),
  remaining: z.number(),
  period: z.string().optional(),
  msBeforeNext: z.number(),
});

/**
 * Maximum number of rates with a store: more than a configuration and its API keys have. Rates of earlier
 * configurations are evicted first.
 */
const maxRates = 1_024;

/** In the primary: one store per rate, shared by all workers. */
export class PointBroker {
  readonly #stores = new LRUCache<string, PointStore>({ max: maxRates });
  readonly #open: OpenPointStore;

  constructor(open: OpenPointStore) {
    this.#open = open;
  }

  take({ name, rate, maxKeys, key, points, spare }: PointsQuestion): Promise<PointsTaken> {
    const id = `${name} ${rateId(rate)} ${maxKeys}`;
    const store = this.#stores.get(id) ?? this.#open(name, rate, maxKeys);
    this.#stores.set(id, store);
    return store.take(key, points, spare);
  }
}

/**
 * In a worker: takes points from the primary, so that a caller has one limit whichever worker handles its connections.
 */
export function pointsOfPrimary(primary: Dialogue): OpenPointStore {
  return (name, rate, maxKeys) => ({
    take: async (key, points, spare) => {
      const question: PointsQuestion = { kind: 'points', name, rate, maxKeys, key, points, spare };
      return pointsTakenSchema.parse(await primary.ask(question));
    },
  });
}
