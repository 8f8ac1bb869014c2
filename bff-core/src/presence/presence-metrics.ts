import { exposeGauge } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import { Counter, type Registry } from '@prometheus-io/client';

export interface PresenceMetrics {
  readonly signals: Counter<'outcome'>;
  readonly refusals: Counter<'code'>;
}

/** The current numbers of a BFF. */
export interface PresenceSizes {
  members(): number;
  topics(): number;
  relays(): number;
}

export function presenceMetrics(registry: Registry, sizes: PresenceSizes): PresenceMetrics {
  const gauge = (name: string, help: string, value: () => number): void =>
    exposeGauge(registry, { name, help, samples: () => [[{}, value()]] });
  gauge('grapevine_presence_members', 'Members that are present through this BFF.', sizes.members);
  gauge('grapevine_presence_topics', 'Topics whose signals or members the clients of this BFF read.', sizes.topics);
  gauge('grapevine_presence_relays', 'Nodes that responded to the last signal or list of this BFF.', sizes.relays);
  return {
    signals: new Counter({
      name: 'grapevine_signals_total',
      help: 'Signals that clients have `sent`, that readers have `received`, and that were `dropped` for slow readers.',
      labelNames: ['outcome'],
      registers: [registry],
    }),
    refusals: new Counter({
      name: 'grapevine_presence_refusals_total',
      help: 'Signals, changes of presence and readers that got an error, by its code.',
      labelNames: ['code'],
      registers: [registry],
    }),
  };
}
