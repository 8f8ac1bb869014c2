import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import { jitteredBackoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { Logger } from 'pino';
import type { Evaluate } from '../expressions/evaluator-pool.ts';
import { routeBackoff } from './backoff.ts';
import type { RouteMetrics } from './route-metrics.ts';
import { RouteState } from './route-state.ts';

export interface RouteRunPorts {
  readonly random: Random;
  readonly metrics: RouteMetrics;
  readonly logger: Logger;
}

/** What routes of both directions need to copy messages. */
export interface CopyingPorts extends RouteRunPorts {
  /** Absent if the route has no expressions. */
  readonly evaluate?: Evaluate | undefined;
  readonly clock: Clock;
}

/** Time to finish what is in progress when a route stops, in milliseconds. The whole process must stop within 9 s. */
const stopMs = 7_000;

/** Repeats the work of a route until it is stopped, after failures with growing pauses. */
export class RouteRun implements Stoppable {
  readonly name: string;
  readonly state: RouteState;
  readonly #ports: RouteRunPorts;
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>;
  #attempt = 0;

  /** Starts immediately. `work` ends when `signal` is aborted, and calls `succeeded` when the route works. */
  constructor(name: string, ports: RouteRunPorts, work: (run: RouteRun) => Promise<void>) {
    this.name = name;
    this.#ports = ports;
    this.state = new RouteState(name, ports.metrics, ports.logger);
    this.#running = this.#repeat(work);
  }

  /** Aborted when the route stops. */
  get signal(): AbortSignal {
    return this.#stopping.signal;
  }

  /** Resets the backoff, so that the next pause is short. */
  succeeded(): void {
    this.#attempt = 0;
    this.state.succeeded();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    const isOver = new AbortController();
    await Promise.race([this.#running, pause(stopMs, isOver.signal)]);
    isOver.abort();
    this.#ports.metrics.forget(this.name);
  }

  async #repeat(work: (run: RouteRun) => Promise<void>): Promise<void> {
    while (!this.signal.aborted) {
      try {
        await work(this);
      } catch (error) {
        if (this.signal.aborted) return;
        this.state.failed(error);
        await pause(jitteredBackoffMs(routeBackoff, this.#attempt, this.#ports.random), this.signal);
        this.#attempt += 1;
      }
    }
  }
}
