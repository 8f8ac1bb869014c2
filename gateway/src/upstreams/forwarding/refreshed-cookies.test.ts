import assert from 'node:assert/strict';
import { test } from 'node:test';
import { currentCookies } from './refreshed-cookies.ts';

const cookiesAfter = (line) =>
  currentCookies({ context: { refreshedCookies: [line] }, headers: { cookie: 'id=1; a=b' } });

test('a later request to a service has no cookie that an earlier response has removed', () => {
  const removals = ['id=', 'id=deleted; expires=Thu, 01 Jan 1970 00:00:01 GMT; Max-Age=0', 'id=""; max-age=-1; Path=/'];
  for (const line of removals) assert.equal(cookiesAfter(line), 'a=b', line);
  assert.equal(cookiesAfter('id=2; Max-Age=0600'), 'a=b; id=2');
});
