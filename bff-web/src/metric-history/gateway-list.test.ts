import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Exposition } from './exposition.ts';
import { gatewayIn } from './gateway-list.ts';

test('shows the worst state that a worker sees, the availability for an unknown state, and only its own cell', () => {
  const text = `grapevine_gateway_upstream_available{upstream="web",target="http://a"} 1
grapevine_gateway_upstream_state{upstream="web",target="http://a",state="broken"} 1
grapevine_gateway_upstream_state{upstream="web",target="http://a",state="sound"} 1
grapevine_gateway_upstream_available{upstream="web",target="http://b"} 1
grapevine_gateway_upstream_state{upstream="web",target="http://b",state="future"} 1
grapevine_gateway_upstream_available{upstream="web",target="http://c"} 0
grapevine_gateway_upstream_available{upstream="web",target="http://d",cell="us"} 0
grapevine_gateway_route_info{route="start",path="/",methods="GET HEAD",action="redirect",upstream=""} 1
grapevine_gateway_config_refused 1
grapevine_gateway_revocations_state{state="cut-off"} 0`;
  const { instances, ...rest } = gatewayIn({ process: 'http://g:9080/metrics', exposed: new Exposition(text, 'eu') });
  assert.deepEqual(
    instances.map(({ url, state, inUse }) => `${url} ${state} ${inUse}`),
    ['http://a broken false', 'http://c unhealthy false', 'http://b sound true'],
  );
  const route = { name: 'start', path: '/', methods: ['GET', 'HEAD'], action: 'redirect', upstream: null };
  assert.deepEqual(rest, { name: 'g:9080', routes: [route], troubles: ['config-refused'] });
});
