import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HostConfig } from './host-config.ts';

test('a further role keeps the paths of keys that the user has set', () => {
  const host = new HostConfig('a', 'secrets: {clusterKeyFile: /run/secrets/cluster}\nnode: {name: a}');
  host.addRole('bff', 'a');
  const { clusterKeyFile, edgeKeyFile } = host.config.secrets;
  assert.deepEqual([clusterKeyFile, edgeKeyFile], ['/run/secrets/cluster', 'edge.key']);
});
