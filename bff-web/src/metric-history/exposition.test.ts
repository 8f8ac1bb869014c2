import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bucketGrowth, Exposition, growth, quantile } from './exposition.ts';
import { gatewayFigures } from './gateway-figures.ts';
import { nodeFigures } from './node-figures.ts';

const histogram = (name: string, low: number, all: number): string => `# TYPE ${name} histogram
${name}_bucket{le="0.1"} ${low}
${name}_bucket{le="1"} ${all}
${name}_bucket{le="+Inf"} ${all}
${name}_count{route="web",status="2xx"} ${all}`;

test('parses series with their labels and ignores other lines', () => {
  const exposed = new Exposition('# HELP a b\na 5\nb{x="1",y="q\\"u"} 2\nb{x="2"} 3e1\n\nnonsense\n');
  assert.equal(exposed.sum('a'), 5);
  assert.equal(exposed.sum('b'), 32);
  assert.equal(exposed.sum('b', 'x', '2'), 30);
  assert.equal(exposed.series('b')[0]?.labels['y'], 'q\\"u');
  assert.equal(exposed.sum('none'), 0);
});

test('a counter that has decreased was restarted', () => {
  assert.equal(growth(5, 8), 3);
  assert.equal(growth(500, 8), 8);
});

test('a restart concerns all buckets of a histogram, also those that have grown', () => {
  const before = new Exposition(histogram('h', 50, 1_000)).buckets('h');
  const now = new Exposition(histogram('h', 60, 60)).buckets('h');
  assert.deepEqual(bucketGrowth(before, now), now);
});

test('quantiles are in the bucket of their rank, and unknown without observations', () => {
  const before = new Exposition(histogram('h', 10, 10)).buckets('h');
  const now = new Exposition(histogram('h', 110, 110)).buckets('h');
  assert.equal(quantile(bucketGrowth(before, now), 0.5), 0.05);
  assert.equal(quantile(bucketGrowth(now, now), 0.5), null);
  assert.equal(
    quantile(
      new Map([
        [1, 0],
        [Number.POSITIVE_INFINITY, 4],
      ]),
      0.99,
    ),
    1,
  );
});

test('statistics include only nodes that responded twice', () => {
  const scrape = (process: string, messages: number, sent: number) => ({
    process,
    exposed: new Exposition(
      `grapevine_messages ${messages}\ngrapevine_udp_sent_bytes_total ${sent}\ngrapevine_segments_received_total ${messages}
grapevine_segments_known_total ${messages / 4}\ngrapevine_datagrams_received_total{type="pull-response"} ${sent}
grapevine_queue_deliveries_total ${messages * 2}
grapevine_queue_failures_total ${messages}
grapevine_queue_unsettled_messages 3
${histogram('grapevine_arrival_seconds', messages, messages)}`,
    ),
  });
  const before = [scrape('node-1', 0, 0), scrape('node-2', 0, 0)];
  const figures = nodeFigures(before, [scrape('node-1', 40, 1_000), scrape('node-3', 9, 9)], 4);
  assert.deepEqual(figures, {
    publishedPerSecond: 10,
    convergenceMs: 50,
    convergenceHighMs: 99,
    gossipBytesPerSecond: 250,
    duplicateShare: 0.25,
    pullsPerSecond: 250,
    deliveredJobsPerSecond: 20,
    failedJobsPerSecond: 10,
    unsettledJobs: 6,
  });
  assert.equal(nodeFigures(before, [scrape('node-3', 9, 9)], 4).publishedPerSecond, null);
});

test('statistics of the gateway: rates by route and status, latency without streams, breakers, rejected requests and cache hits', () => {
  const text = (all: number): string => `${histogram('grapevine_gateway_request_seconds', all, all)}
grapevine_gateway_request_seconds_bucket{route="web-events",le="+Inf"} ${all}
grapevine_gateway_request_seconds_bucket{route="service-lease",le="+Inf"} ${all}
grapevine_gateway_breaker_open{upstream="web",target="http://127.0.0.1:8081"} 0.5
grapevine_gateway_upstream_in_flight{upstream="web"} 4
grapevine_gateway_rate_limited_total{limit="principal"} ${all}
grapevine_gateway_cache_requests_total{verdict="hit"} ${all}
grapevine_gateway_cache_requests_total{verdict="miss"} ${all * 3}`;
  const scrape = (process: string, all: number) => ({ process, exposed: new Exposition(text(all)) });
  const expected = {
    requests: [{ route: 'web', status: '2xx', perSecond: 20 }],
    p50Ms: 50,
    p90Ms: 90,
    p99Ms: 99,
    breakers: [{ upstream: 'web', target: 'http://127.0.0.1:8081', state: 'half-open' }],
    connections: 4,
    limitedPerSecond: 20,
    shedPerSecond: 0,
    cacheHitShare: 0.25,
  };
  assert.deepEqual(gatewayFigures([scrape('a', 0)], [scrape('a', 100), scrape('b', 9)], 5), expected);
  const both = gatewayFigures([scrape('a', 0), scrape('b', 50)], [scrape('a', 100), scrape('b', 150)], 5);
  const requests = [{ route: 'web', status: '2xx', perSecond: 40 }];
  assert.deepEqual(both, { ...expected, requests, connections: 8, limitedPerSecond: 40 });
  assert.equal(gatewayFigures([scrape('a', 0)], [scrape('b', 9)], 5), null);
});

test('in a cell, the series of other cells are ignored', () => {
  const text = 'requests{cell="eu"} 1\nrequests{cell="us"} 2\nrequests 4\n';
  assert.deepEqual([new Exposition(text, 'eu').sum('requests'), new Exposition(text).sum('requests')], [5, 7]);
});

test('the rate of a route counts its requests with and without a cell', () => {
  const name = 'grapevine_gateway_request_seconds_count';
  const scrape = (without: number, within: number) => {
    const text = `${name}{route="web",status="4xx"} ${without}\n${name}{route="web",status="4xx",cell="eu"} ${within}`;
    return [{ process: 'a', exposed: new Exposition(text, 'eu') }];
  };
  assert.deepEqual(gatewayFigures(scrape(10, 5_000), scrape(12, 5_003), 1)?.requests, [
    { route: 'web', status: '4xx', perSecond: 5 },
  ]);
});

test('the messages that a node catches up on do not count as published', () => {
  const scrapes = (...counts: number[]) =>
    counts.map((count, i) => ({ process: `node-${i}`, exposed: new Exposition(`grapevine_messages ${count}`) }));
  assert.equal(nodeFigures(scrapes(900_000, 0), scrapes(900_050, 400_000), 5).publishedPerSecond, 10);
});
