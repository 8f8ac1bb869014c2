import { Counter, Gauge, type Registry } from '@prometheus-io/client';

export type CopyOutcome = 'copied' | 'rejected' | 'returned' | 'filtered';

/** What `/metrics` says about routes. */
export class RouteMetrics {
  readonly #messages: Counter<'route' | 'outcome'>;
  readonly #failing: Gauge<'route'>;
  readonly #delay: Gauge<'route'>;
  /** The parts of each route that are failing. */
  readonly #failingParts = new Map<string, Set<string>>();

  constructor(registry: Registry) {
    this.#messages = new Counter({
      name: 'grapevine_bridge_messages_total',
      help: 'Messages of a route, by outcome: copied, filtered by a JSONata expression, rejected because one failed or the other side cannot hold them, or returned: not copied to a place where they were.',
      labelNames: ['route', 'outcome'],
      registers: [registry],
    });
    this.#failing = new Gauge({
      name: 'grapevine_bridge_route_failing',
      help: '1 if a route cannot copy messages at present, 0 otherwise.',
      labelNames: ['route'],
      registers: [registry],
    });
    this.#delay = new Gauge({
      name: 'grapevine_bridge_route_delay_seconds',
      help: 'Age of the first row of an outbox that waits for the end of a long transaction. 0 if none does.',
      labelNames: ['route'],
      registers: [registry],
    });
  }

  count(name: string, outcome: CopyOutcome, messages = 1): void {
    this.#messages.inc({ route: routeOf(name), outcome }, messages);
  }

  /**
   * `name`: the name of a route, or of a part of a route, such as `ROUTE/TOPIC`. The route fails while one of its parts
   * does.
   */
  setFailing(name: string, isFailing: boolean): void {
    const route = routeOf(name);
    const parts = this.#failingParts.getOrInsertComputed(route, () => new Set());
    if (isFailing) parts.add(name);
    else parts.delete(name);
    this.#failing.set({ route }, parts.size > 0 ? 1 : 0);
    // Every route has this series from its start.
    this.#delay.inc({ route }, 0);
  }

  setDelay(route: string, seconds: number | undefined): void {
    this.#delay.set({ route }, seconds ?? 0);
  }

  /** The route, or this part of it, does not exist any more. */
  forget(name: string): void {
    const route = routeOf(name);
    if (name !== route) {
      if (this.#failingParts.has(route)) this.setFailing(name, false);
      return;
    }
    this.#failingParts.delete(route);
    this.#failing.remove({ route });
    this.#delay.remove({ route });
  }
}

/** Names of routes have no slash. No label names a topic. */
function routeOf(name: string): string {
  return name.split('/', 1)[0] ?? name;
}
