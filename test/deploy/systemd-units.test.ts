import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../tools/runner/test-files.ts';

for (const unit of globSync('deploy/systemd/*.service', { cwd: root })) {
  test(`${unit} sends the reason of a failed start to the journal`, () => {
    const setting = (name) => new RegExp(`^${name}=(.*)$`, 'm').exec(readFileSync(join(root, unit), 'utf8'))?.[1];
    // systemd.exec(5): errors follow the output, which goes to the journal.
    assert.equal(setting('StandardError') ?? setting('StandardOutput') ?? 'journal', 'journal');
  });
}
