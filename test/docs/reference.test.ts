import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { checkConfig } from '@grapevine/shared/config/load.ts';
import { root } from '../runner/test-files.ts';
import { commandsPage } from './commands-page.ts';
import { configSections, optionsOf } from './config-sections.ts';
import { configurationPage } from './configuration-page.ts';
import { libraryPage } from './library-page.ts';

const pages = { configuration: configurationPage(), commands: commandsPage(), library: libraryPage() };

for (const [name, page] of Object.entries(pages)) {
  const path = `docs/reference/${name}.md`;
  describe(path, () => {
    test('is what the source says', () => {
      const written = readFileSync(join(root, path), 'utf8');
      assert.ok(written === page, `${path} is out of date; run: node test/docs/main.ts`);
    });

    test('has a heading for each of its own links', () => {
      const anchors = new Set();
      for (const [, heading] of page.replace(/^```[\s\S]*?^```/gm, '').matchAll(/^#+ (.*)/gm)) {
        const anchor = heading
          .toLowerCase()
          .replace(/[^\w -]/g, '')
          .replaceAll(' ', '-');
        anchors.add(anchors.has(anchor) ? `${anchor}-1` : anchor);
      }
      const links = [...page.matchAll(/\]\(#([^)]*)\)/g)].map(([, anchor]) => anchor);
      assert.ok(links.length > 20);
      assert.deepEqual(
        links.filter((anchor) => !anchors.has(anchor)),
        [],
      );
    });
  });
}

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
  for (const [, option, variable] of leaves) assert.ok(options.includes(`"${option}":"${variable}"`), variable);
});
