import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeSourceTree } from '../tidy/source-tree.ts';
import { affectedFiles } from './changed.ts';

test('a change affects the files that import it, through other files and packages, but not for types', () => {
  const tree = makeSourceTree({
    'shared/src/a.ts': '',
    'shared/src/b.ts': "import { a } from './a.ts';\nimport { c } from './c.ts';",
    'shared/src/c.ts': "import { b } from './b.ts';",
    'gateway/src/b.test.ts': "import { b } from '@grapevine/shared/b.ts';",
    'gateway/src/types.test.ts': "import type { A } from '@grapevine/shared/a.ts';",
    'gateway/src/other.test.ts': '',
  });
  assert.deepEqual(
    [...affectedFiles(tree, ['shared/src/a.ts', 'README.md'])],
    ['shared/src/a.ts', 'README.md', 'shared/src/b.ts', 'shared/src/c.ts', 'gateway/src/b.test.ts'],
  );
});
