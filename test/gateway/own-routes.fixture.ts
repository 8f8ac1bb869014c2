/** A standalone gateway whose routes are public and lead to the upstream `web`, unless they say otherwise. */
import { once } from 'node:events';
import { get } from 'node:http';
import type { TestContext } from 'node:test';
import { checkConfig } from '@grapevine/shared/config/load.ts';
import { startRunningGateway } from './support/running-gateway.ts';
import { slowPoints } from './support/slow-points.ts';

type Routes = readonly Readonly<Record<string, unknown>>[];

export const named = (routes: Routes) =>
  routes.map((route, i) => ({
    name: `r${i}`,
    scopes: 'public',
    ...(!route['respond'] && { upstream: 'web' }),
    ...route,
  }));

export async function start(t: TestContext, routes: Routes, settings = {}) {
  const options = { standalone: true, routes: named(routes), ...settings };
  const gateway = await startRunningGateway(options, undefined, undefined, slowPoints);
  t.after(() => gateway.stop());
  /** Unlike `fetch`, this sends the path as it is. */
  const raw = async (path: string, headers = {}) => {
    const [response] = await once(get({ host: '127.0.0.1', port: gateway.port, path, headers }), 'response');
    await once(response.resume(), 'end');
    return response;
  };
  const status = async (path: string, headers = {}) => (await raw(path, headers)).statusCode;
  const bearer = async (scope = '') => ({ authorization: `Bearer ${await gateway.token({ scope })}` });
  return { ...gateway, raw, status, bearer, last: () => gateway.web.received.at(-1) };
}

export function problemsOf(routes: Routes, settings = {}): string {
  const gateway = { standalone: true, upstreams: { web: ['http://a.test'] }, routes: named(routes), ...settings };
  const { problems } = checkConfig({ file: 'f', text: JSON.stringify({ gateway }), environment: {} });
  return problems.map(({ message }) => message).join('\n');
}
