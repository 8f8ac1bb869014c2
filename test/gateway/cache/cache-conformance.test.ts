/**
 * The rules of HTTP caching for a shared cache (RFC 9111, RFC 5861 and their references), each tested with a real
 * gateway and a real upstream.
 */
import { after, before, describe, test } from 'node:test';
import { type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';
import { ageing } from './cases/ageing.ts';
import { type CacheCase, play } from './cases/cache-case.ts';
import { credentials } from './cases/credentials.ts';
import { invalidating } from './cases/invalidating.ts';
import { requesting } from './cases/requesting.ts';
import { storing } from './cases/storing.ts';
import { validating } from './cases/validating.ts';
import { varying } from './cases/varying.ts';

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
