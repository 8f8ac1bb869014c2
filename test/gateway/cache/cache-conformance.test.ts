/**
 * The rules of HTTP caching for a shared cache (RFC 9111, RFC 5861 and their references), each tested with a real
 * gateway and a real upstream.
 */
import { after, before, describe, test } from 'node:test';
import { ageing } from '@grapevine/gateway/testing/cache-cases/ageing.ts';
import { type CacheCase, play } from '@grapevine/gateway/testing/cache-cases/cache-case.ts';
import { credentials } from '@grapevine/gateway/testing/cache-cases/credentials.ts';
import { invalidating } from '@grapevine/gateway/testing/cache-cases/invalidating.ts';
import { requesting } from '@grapevine/gateway/testing/cache-cases/requesting.ts';
import { storing } from '@grapevine/gateway/testing/cache-cases/storing.ts';
import { validating } from '@grapevine/gateway/testing/cache-cases/validating.ts';
import { varying } from '@grapevine/gateway/testing/cache-cases/varying.ts';
import { type RunningGateway, startRunningGateway } from '@grapevine/gateway/testing/running-gateway.ts';

const cases: Readonly<Record<string, readonly CacheCase[]>> = {
  storing,
  credentials,
  varying,
  ageing,
  validating,
  requesting,
  invalidating,
};
const rate = { perSecond: 10_000_000, burst: 10_000_000 };
const cached = { upstream: 'web', cache: true };
const routes = [
  { ...cached, name: 'open', path: '/open/**', scopes: 'public' },
  { ...cached, name: 'closed', path: '/closed/**', scopes: { read: 'messages:read', write: 'messages:write' } },
];

let gateway: RunningGateway;
before(async () => {
  gateway = await startRunningGateway({ routes, rateLimit: { principal: rate, address: rate } });
});
after(() => gateway.stop());

for (const [group, list] of Object.entries(cases)) {
  describe(group, () => {
    for (const [index, one] of list.entries()) {
      const section = one.section.startsWith('RFC') ? one.section : `section ${one.section}`;
      test(`${section}: ${one.rule}`, () => play(gateway, `${group}-${index}`, one));
    }
  });
}
