import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { scrapedMetrics } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import { Histogram, type Registry } from '@prometheus-io/client';
import type { Request, RequestHandler } from 'express';
import type { Streams } from './streams/stream-handlers.ts';

/**
 * Creates the histogram of requests by method, route and status. Routes are patterns, so callers cannot create new
 * series.
 */
export function createRequestSeconds(registry: Registry): Histogram<'method' | 'route' | 'status'> {
  return new Histogram({
    name: 'grapevine_http_request_duration_seconds',
    help: 'Time from the request to the end of its response.',
    // The buckets, in seconds, range from a read that the page cache serves to the longest wait for acknowledgements.
    buckets: [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30],
    labelNames: ['method', 'route', 'status'],
    registers: [registry],
  });
}

/** Measures every request. */
export function timeRequests(seconds: Histogram<'method' | 'route' | 'status'>, clock: Clock): RequestHandler {
  return (request, response, next) => {
    const startedMs = clock.monotonicMs();
    response.on('finish', () => {
      const labels = { method: request.method, route: routeOf(request), status: response.statusCode };
      seconds.observe(labels, (clock.monotonicMs() - startedMs) / 1000);
    });
    next();
  };
}

export function observeStreams(registry: Registry, { messages, changes, segments, relay }: Streams): void {
  const { gauge } = scrapedMetrics(registry);
  gauge('grapevine_node_streams', 'Open event streams.', () => messages.size);
  gauge('grapevine_node_change_followers', 'Connected readers of the feed of topic changes.', () => changes.size);
  gauge('grapevine_node_segment_streams', 'Open streams of segments to other nodes.', () => segments.size);
  gauge(
    'grapevine_node_presence_lists',
    'Lists of BFFs that the node relays for signals and presence.',
    () => relay.size,
  );
}

function routeOf(request: Request): string {
  const route: unknown = request.route;
  const path = (route as { path?: unknown } | undefined)?.path;
  return typeof path === 'string' ? path : 'none';
}
