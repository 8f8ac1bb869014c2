import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blockedBeside } from './blocks.ts';
import { formatPattern, parsePattern } from './path-pattern.ts';
import { Reach } from './reach.ts';

const defaults = { methods: ['GET'], scopes: 'public', requestHeaders: { set: {} }, keepHeaders: [] };

test('a block lies beside a route only if a request reaches it by cutting the path short', () => {
  for (const [path, blockPath, expected] of [
    ['/users/{id}/avatar', '/users/boss', '/users/boss'],
    ['/users/{id}/avatar', '/metrics', undefined],
    ['/users/{id}/avatar', '/users/boss/avatar', undefined],
    ['/users/ada/avatar', '/users/boss', undefined],
  ]) {
    const entry = new Reach({ route: { ...defaults, path, upstream: 'app' }, position: 0 }, 'app', parsePattern(path));
    const block = { route: { ...defaults, path: blockPath, respond: { status: 403 } }, position: 1 };
    const blocked = blockedBeside(block, entry);
    assert.equal(blocked && formatPattern(blocked.path), expected, `${blockPath} beside ${path}`);
  }
});
