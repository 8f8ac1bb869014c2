import assert from 'node:assert/strict';
import { test } from 'node:test';
import manifest from '../../package.json' with { type: 'json' };
import { runCommand } from './commands/command.fixture.ts';
import { asTyped, programName } from './typed-command.ts';

const advice = 'Move all ports: `grapevine up --base-port PORT`, or stop with `kill 5`; see `grapevine status`.';
const npmStart = { npm_lifecycle_event: 'start', npm_lifecycle_script: manifest.scripts.start };

/** Returns a host process with the `argv` and the environment of one way to start the command. */
function host(file: string, env: Readonly<Record<string, string>> = {}) {
  const nothing = (): void => {};
  const functions = { cwd: () => '/srv/ada/vine', chdir: nothing, on: nothing, off: nothing, kill: nothing };
  return { pid: 1, ppid: 0, execPath: '/usr/bin/node', argv: ['/usr/bin/node', file], env, ...functions };
}

test('messages show commands as the user typed them', () => {
  const cases = [
    [host('/srv/ada/vine/bin/grapevine.js'), 'bin/grapevine.js up --base-port PORT', 'bin/grapevine.js status'],
    [host('/opt/vine/bin/grapevine.js'), '/opt/vine/bin/grapevine.js up --base-port PORT'],
    [host('/usr/bin/grapevine', { PATH: '/bin:/usr/bin' }), 'grapevine up --base-port PORT'],
    [host('/srv/ada/vine/node_modules/.bin/grapevine', { npm_command: 'exec' }), 'npx grapevine up --base-port PORT'],
    [host('/srv/ada/vine/bin/grapevine.js', npmStart), 'npm start -- --base-port PORT'],
    [
      host('/app/node_modules/.bin/grapevine', {
        ...npmStart,
        npm_lifecycle_script: 'grapevine status && node app.js',
      }),
      'npx grapevine up --base-port PORT',
    ],
  ] as const;
  for (const [user, up, status] of cases) {
    const seen = asTyped(advice, user);
    assert.ok(seen.includes(`\`${up}\``), seen);
    assert.ok(seen.includes(`\`${status ?? `${programName(user)} status`}\``), seen);
  }
});

test('if npm has consumed flags, the error contains the command to type instead', async () => {
  const cases = [
    // The variables that npm 11 sets for `--base-port 28080`, for `--base-port=28080 --nodes 5`, and for two flags with
    // separate values.
    [['28080'], { npm_config_base_port: 'true' }, 'npm start -- --base-port 28080'],
    [['5'], { npm_config_base_port: '28080', npm_config_nodes: 'true' }, 'npm start -- --base-port 28080 --nodes 5'],
    [['5'], { npm_config_nodes: 'true', npm_config_single: 'true' }, 'npm start -- --nodes 5 --single'],
    [
      ['5', 'x'],
      { npm_config_data_dir: 'true', npm_config_nodes: 'true' },
      'npm start -- --data-dir DIRECTORY --nodes COUNT',
    ],
  ] as const;
  for (const [args, env, expected] of cases) {
    const { code, stderr } = await runCommand(['up', ...args], { env: { ...npmStart, ...env } });
    assert.equal(code, 64);
    assert.equal(stderr, `grapevine: npm keeps flags before \`--\` for itself; type: ${expected}\n`);
  }
});
