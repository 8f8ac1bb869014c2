import type { Clock } from '../../../ports/clock.ts';
import { backoffMs } from '../../../resilience/backoff.ts';
import { Breaker, type BreakerState } from '../../../resilience/breaker.ts';
import { PartBreakers } from '../../../resilience/part-breakers.ts';
import { TrackRecord } from '../../../resilience/track-record.ts';
import { WritePace } from './write-pace.ts';

/**
 * Time for which a node gets no calls after a failure. A recovered node gets its first call after `maxMs` at the
 * latest; a hung one causes one slow call per period.
 */
const skips = { firstMs: 100, maxMs: 5_000 };
/** Weight of the newest latency in the moving average, which covers about the last ten calls. */
const latencyWeight = 0.2;
/** Half-life of the measured latency, so that a node that was slow once gets calls again. */
const latencyHalfLifeMs = 2_000;
/**
 * Milliseconds in which none of a node's open publishes has ended, after which it has stalled. A busy node ends some
 * every few dozen, and other nodes need seconds to notice one that hangs.
 */
const stallMs = 250;

/**
 * Health of one node: open calls, latency and failures. The breaker of the whole node affects all callers, so a failed
 * call opens only the breaker of its own operation.
 */
export class NodeHealth {
  readonly operations: PartBreakers;
  readonly writes: WritePace;
  /** Its failures, compared with those of the other nodes. Unlike a breaker, it outlasts a success. */
  readonly record = new TrackRecord();
  readonly #clock: Clock;
  readonly #breaker: Breaker;
  #inFlight = 0;
  readonly #inFlightByOperation = new Map<string, number>();
  /** When a publish last ended, or began while no other was open. */
  #publishedMs = 0;
  #failingSinceMs = 0;
  #connected = false;
  #latencyMs = 0;
  #measuredAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    const resetMs = (failedTrials: number): number => backoffMs(skips, failedTrials);
    const create = (): Breaker => new Breaker({ threshold: { failuresInARow: 1 }, resetMs });
    this.#breaker = create();
    this.operations = new PartBreakers(create);
    this.writes = new WritePace(clock);
  }

  begin(operation: string): void {
    if (operation === 'publish' && this.#inFlightOf(operation) === 0) this.#publishedMs = this.#clock.monotonicMs();
    this.#inFlight++;
    this.#inFlightByOperation.set(operation, this.#inFlightOf(operation) + 1);
  }

  end(operation: string): void {
    if (operation === 'publish') this.#publishedMs = this.#clock.monotonicMs();
    this.#inFlight--;
    this.#inFlightByOperation.set(operation, this.#inFlightOf(operation) - 1);
  }

  /**
   * Records a valid response, even if it was an error. `latencyMs` is omitted if the duration says little about the
   * node.
   */
  succeeded(latencyMs?: number): void {
    this.record.succeeded(this.#clock.monotonicMs());
    // A node with an open breaker still gets calls if no other is left.
    if (this.#breaker.state === 'open') this.#breaker.close();
    else this.#breaker.record('succeeded');
    if (latencyMs === undefined) return;
    // The first call includes the time to connect. If it counted, the node would get few calls that could correct the
    // latency.
    if (!this.#connected) {
      this.#connected = true;
      return;
    }
    const old = this.#currentLatency();
    this.#latencyMs = old === 0 ? latencyMs : old + latencyWeight * (latencyMs - old);
    this.#measuredAtMs = this.#clock.monotonicMs();
  }

  /**
   * Records a failure that no caller can cause: of a connection, or of this process's own check. Further failures while
   * the breaker is open count as the same one.
   */
  failed(): void {
    if (this.#breaker.state === 'closed') this.#failingSinceMs = this.#clock.monotonicMs();
    this.#breaker.record('failed');
  }

  /** Milliseconds since the first of the current consecutive failures; 0 if the last call succeeded. */
  get failingForMs(): number {
    return this.#breaker.state === 'closed' ? 0 : this.#clock.monotonicMs() - this.#failingSinceMs;
  }

  /**
   * Whether the node should get calls although others are available. After a pause, it gets one call at a time until
   * one succeeds.
   */
  get usable(): boolean {
    return admits(this.#breaker.state, this.#inFlight);
  }

  /**
   * Whether the node should get this operation although others are available. It should not if the operation has
   * recently failed there, or if it is a publish and the node's publishes are slow.
   */
  suits(operation: string): boolean {
    const failing = this.operations.of(operation);
    if (failing !== undefined && !admits(failing.state, this.#inFlightOf(operation))) return false;
    return operation !== 'publish' || admits(this.writes.state, this.#inFlightOf(operation));
  }

  /** Whether publishes are open, and none has ended for `stallMs`. */
  get hasStalled(): boolean {
    return this.#inFlightOf('publish') > 0 && this.#clock.monotonicMs() - this.#publishedMs >= stallMs;
  }

  /** Estimated time for one more call; lower is better. */
  get load(): number {
    return (this.#inFlight + 1) * (1 + this.#currentLatency());
  }

  #inFlightOf(operation: string): number {
    return this.#inFlightByOperation.get(operation) ?? 0;
  }

  #currentLatency(): number {
    const age = this.#clock.monotonicMs() - this.#measuredAtMs;
    return this.#latencyMs * 2 ** (-age / latencyHalfLifeMs);
  }
}

function admits(state: BreakerState, inFlight: number): boolean {
  return state === 'closed' || (state === 'half-open' && inFlight === 0);
}
