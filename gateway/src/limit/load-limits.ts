import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import type { LimitedPrincipals } from '@grapevine/shared/end-users/limited-principals.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { RequestPacer } from '@grapevine/shared/http/request-pacer.ts';
import { isOperator, priorityGroup } from '@grapevine/shared/identity/request-share.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import { type Cell, keyIn } from '../request/cell.ts';
import type { RequestContext } from '../request/request-context.ts';
import { callerOf, ReservedSlots, tooManyOpen } from './reserved-slots.ts';
import { SlowTransfers } from './slow-transfers.ts';
import { StreamQuotas } from './stream-quotas.ts';

type LoadOptions = GatewayConfig['load'];

/** Which limit was reached. */
export type ShedReason = 'in-flight' | 'streams' | 'cell' | 'route' | 'loop-delay';

/** The limits for open requests: of the process, of a cell and of a route. */
const requestLimits = ['in-flight', 'cell', 'route'] as const;
type RequestLimit = (typeof requestLimits)[number];

/** The load as the admin listener shows it. */
export interface LoadStatus extends LoadOptions {
  readonly inFlight: number;
  readonly streams: number;
  readonly loopDelayMs: number;
  /** Rejected requests. */
  readonly shed: Readonly<Record<ShedReason, number>>;
}

/** Operators may exceed the limits of the process and of a cell by this factor, to find the cause of an overload. */
const priorityShare = 1.1;

/**
 * Detects overload of this process. Requests wait only briefly for CPU time, and never for a slot: waiting requests
 * would be served late and delay other requests, whereas rejected requests can be retried elsewhere or later.
 */
export class LoadLimits {
  readonly slowTransfers: SlowTransfers;
  readonly reserved = new ReservedSlots();
  readonly pacer = new RequestPacer();
  #options: LoadOptions;
  /**
   * The open requests by cell and route. Routes are identified by name, because a new configuration creates new routes
   * while requests of the old routes are still open.
   */
  readonly #byRoute = new Map<string, number>();
  /** Open requests without streams, by the name of their cell. */
  readonly #byCell = new Map<string, number>();
  readonly #shed: Record<ShedReason, number> = { 'in-flight': 0, streams: 0, cell: 0, route: 0, 'loop-delay': 0 };
  readonly #streams: StreamQuotas;
  #inFlight = 0;

  constructor(options: LoadOptions, limited: LimitedPrincipals, clock: Clock) {
    this.slowTransfers = new SlowTransfers(clock);
    this.pacer.maxWaitMs = options.maxLoopDelayMs;
    this.#streams = new StreamQuotas(options.maxStreams, limited);
    this.#options = options;
  }

  /** Applies new limits, to open requests and to later requests. */
  configure(options: LoadOptions): void {
    this.#options = options;
    this.#streams.places = options.maxStreams;
    this.pacer.maxWaitMs = options.maxLoopDelayMs;
  }

  /**
   * Queues a request for which the pacer has no time now. Routes take turns, and so do the callers of each route, so a
   * flood on one route does not delay other routes. Calls neither function if the client has gone meanwhile.
   */
  defer(context: RequestContext, begin: () => void, refuse: () => void): void {
    const { route, cell } = context;
    this.pacer.defer({
      group: isPriority(context) ? priorityGroup : keyIn(cell, route?.name ?? ''),
      caller: callerOf(context),
      begin: () => context.finished || begin(),
      refuse: () => {
        this.#shed['loop-delay']++;
        if (!context.finished) refuse();
      },
    });
  }

  /**
   * Returns why the request must be rejected. If the result is undefined, the request is admitted, and `leave` must be
   * called when the request has finished. A caller who has too many streams or open requests gets `RATE_LIMITED`.
   */
  enter(context: RequestContext, asksForStream: boolean): ShedReason | GrapevineError | undefined {
    const refusal = asksForStream ? this.#streams.refusal(context, isPriority(context)) : undefined;
    if (refusal !== undefined) return refusal;
    const reason = this.#reason(context, asksForStream);
    if (reason !== undefined) {
      this.#shed[reason]++;
      return reason;
    }
    const scarceLimit = requestLimits.find((limit) => this.#isReserved(limit, context));
    if (scarceLimit !== undefined) {
      this.#shed[scarceLimit]++;
      return tooManyOpen;
    }
    this.#countInFlight(context, 1);
    this.#countOnRoute(context, 1);
    return undefined;
  }

  /**
   * Counts an admitted request as a stream from now on. A stream above `maxStreams` stays counted as a request. Returns
   * false for a stream above its caller's quota, and that stream must then be ended. `enter` can have admitted such a
   * stream because the request did not look like a stream, or because other streams began at the same time.
   */
  countAsStream(context: RequestContext): boolean {
    if (context.countsAsStream) return true;
    if (this.#streams.refusal(context, isPriority(context)) !== undefined) return false;
    if (this.#streams.open >= this.#options.maxStreams) return true;
    context.countsAsStream = true;
    this.#countInFlight(context, -1);
    this.#streams.count(context, 1);
    return true;
  }

  leave(context: RequestContext): void {
    if (context.countsAsStream) this.#streams.count(context, -1);
    else this.#countInFlight(context, -1);
    this.#countOnRoute(context, -1);
  }

  status(): LoadStatus {
    const loopDelayMs = Math.round(this.pacer.delayMs);
    const streams = this.#streams.open;
    return { ...this.#options, inFlight: this.#inFlight, streams, loopDelayMs, shed: { ...this.#shed } };
  }

  stop(): void {
    this.slowTransfers.stop();
  }

  #reason(context: RequestContext, asksForStream: boolean): ShedReason | undefined {
    if (this.#isFull('in-flight', context) && !this.#freeSlot('in-flight', context)) return 'in-flight';
    if (asksForStream && this.#streams.open >= this.#options.maxStreams && !isPriority(context)) return 'streams';
    if (this.#isFull('cell', context) && !this.#freeSlot('cell', context)) return 'cell';
    if (this.#isFull('route', context) && !this.#freeSlot('route', context)) return 'route';
    return undefined;
  }

  #sizeOf(limit: RequestLimit, { verdict, cell }: RequestContext): number {
    if (limit === 'in-flight') return this.#options.maxInFlight;
    return (limit === 'cell' ? cell?.maxInFlight : verdict?.maxInFlight.config.maxInFlight) ?? Infinity;
  }

  #takenOf(limit: RequestLimit, { verdict, cell }: RequestContext): number {
    if (limit === 'route') return verdict === undefined ? 0 : this.#openOn(verdict.maxInFlight, cell);
    return limit === 'cell' ? (this.#byCell.get(cell?.name ?? '') ?? 0) : this.#inFlight;
  }

  #isFull(limit: RequestLimit, context: RequestContext): boolean {
    const size = this.#sizeOf(limit, context);
    if (size === Infinity) return false;
    const taken = this.#takenOf(limit, context);
    return taken >= size && (limit === 'route' || !isPriority(context) || taken >= Math.ceil(size * priorityShare));
  }

  #isReserved(limit: RequestLimit, context: RequestContext): boolean {
    const size = this.#sizeOf(limit, context);
    // Only the route's priority exempts a request. Being an operator does not, because any service with a scope such as
    // `cluster:read` is treated as an operator.
    const isExempt = limit !== 'route' && context.route?.config.priority === 'high';
    if (size === Infinity || isExempt) return false;
    return this.reserved.areKeptFrom(context, this.#takenOf(limit, context), size);
  }

  #freeSlot(limit: RequestLimit, context: RequestContext): boolean {
    const isHeldBy = ({ verdict, cell, countsAsStream }: RequestContext): boolean =>
      (limit === 'in-flight' || cell?.name === context.cell?.name) &&
      (limit === 'route' ? verdict?.maxInFlight.name === context.verdict?.maxInFlight.name : !countsAsStream);
    const hasFreeSlot = (): boolean => !this.#isFull(limit, context);
    return this.slowTransfers.freeSlot(context.address, { size: this.#sizeOf(limit, context), isHeldBy, hasFreeSlot });
  }

  #countInFlight(context: RequestContext, change: number): void {
    const { cell } = context;
    this.reserved.count(context, change);
    this.#inFlight += change;
    if (cell !== undefined) this.#byCell.set(cell.name, (this.#byCell.get(cell.name) ?? 0) + change);
  }

  #openOn(route: Route, cell: Cell | undefined): number {
    return this.#byRoute.get(keyIn(cell, route.name)) ?? 0;
  }

  #countOnRoute({ verdict, cell }: RequestContext, change: number): void {
    const route = verdict?.maxInFlight;
    if (route === undefined) return;
    // Entries of 0 stay: there are only as many as route names, and a Map whose only entry comes and goes is rebuilt
    // constantly.
    this.#byRoute.set(keyIn(cell, route.name), this.#openOn(route, cell) + change);
  }
}

function isPriority({ route, identity }: RequestContext): boolean {
  return route?.config.priority === 'high' || (identity !== undefined && isOperator(identity.scopes));
}
