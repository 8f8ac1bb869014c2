import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkConfig } from '@grapevine/shared/config/load.ts';
import manifest from '../../package.json' with { type: 'json' };
import { root } from '../runner/test-files.ts';
import { commandsPage } from './commands-page.ts';
import { configSections, optionsOf } from './config-sections.ts';
import { configurationPage } from './configuration-page.ts';
import { examplesIn } from './library-examples.ts';
import { libraryPage } from './library-page.ts';

const pages = { configuration: configurationPage(), commands: commandsPage(), library: libraryPage() };

for (const [name, page] of Object.entries(pages)) {
  const path = `docs/reference/${name}.md`;
  test(`${path} is what the source says`, () => {
    const written = readFileSync(join(root, path), 'utf8');
    assert.ok(written === page, `${path} is out of date; run: node tools/docs/main.ts`);
  });
}

test('the reference of the library has every module that the package exports', () => {
  const modules = [...pages.library.matchAll(/^## `grapevine(.*)`$/gm)].map(([, path]) => `.${path}`);
  assert.deepEqual([...modules, './package.json'], Object.keys(manifest.exports));
});

test('every function and method of the library has a description', () => {
  const calls = [...pages.library.matchAll(/^#+ `(\S+)`\n\n```ts\n(?:function )?\w+[<(][^`]*```\n\n(.*)/gm)];
  assert.ok(calls.length > 50);
  const undescribed = calls.filter(([, , next]) => /^(#|See \[|Example:)/.test(next)).map(([, name]) => name);
  assert.deepEqual(undescribed, [], 'add comments to these');
});

test('every function and method of the library has an example of at most five lines, which uses it', () => {
  const calls = pages.library.split(/^(?=#+ `)/m).flatMap((section) => {
    const [, title, name] = /^#+ `(\S+)`\n\n```ts\n(?:function )?(\w+)[<(]/.exec(section) ?? [];
    return name === undefined ? [] : [{ title, name, example: examplesIn(section)[0] ?? '' }];
  });
  assert.ok(calls.length > 80);
  const lacking = calls.filter(({ name, example }) => !example.includes(name) || example.split('\n').length > 5);
  assert.deepEqual(
    lacking.map(({ title }) => title),
    [],
    'add @example to the comments of these',
  );
});

test('every argument and option of a command has a description', () => {
  assert.deepEqual(pages.commands.match(/^\| `.*` \| (\(.*\))? \|$/gm), null);
});

test('every option of the configuration has a description', () => {
  const undescribed = configSections().flatMap(({ path, schema }) =>
    optionsOf(schema)
      .filter(([, option]) => option.description === undefined && option.const === undefined)
      .map(([name]) => [...path, name].join('.')),
  );
  assert.deepEqual(undescribed, [], 'add .describe() to these options');
});

test('each listed variable sets the option of its row', () => {
  const rows = [...pages.configuration.matchAll(/^\| `(\w+)` .*`(GRAPEVINE_\w+)` \|$/gm)];
  assert.ok(rows.length > 200);
  // A variable for a whole section would be overwritten by those for its options.
  const leaves = rows.filter(([, , variable]) => !pages.configuration.includes(`${variable}__`));
  const environment = Object.fromEntries(leaves.map(([, , variable]) => [variable, variable]));
  const options = JSON.stringify(checkConfig({ environment }).options);
  for (const [, option, variable] of leaves) {
    assert.ok(options.includes(`"${option === 'NAME' ? 'name' : option}":"${variable}"`), variable);
  }
});
