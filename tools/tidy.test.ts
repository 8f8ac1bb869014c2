/** The project's own rules. Each problem's message says what to do instead. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { root } from './runner/test-files.ts';
import { checkCircles } from './tidy/circles.ts';
import { checkCommentWidth } from './tidy/comments.ts';
import { checkDeadFiles, checkFileNames } from './tidy/files.ts';
import { checkFolderLayers } from './tidy/folder-layers.ts';
import { checkBrowserCode, checkCores, checkLayering, checkProcessUse } from './tidy/layering.ts';
import { checkLinks, checkPackageLinks } from './tidy/links.ts';
import { checkNodePorts } from './tidy/node-ports.ts';
import { checkDependencies, checkVersions } from './tidy/packages.ts';
import { makeSourceTree, readSourceTree, type SourceTree } from './tidy/source-tree.ts';
import { checkText } from './tidy/text.ts';

const project = readSourceTree(root);

/** Each rule with files that break it, and the problems that it must report for them. */
const rules: readonly {
  readonly name: string;
  readonly check: (tree: SourceTree) => string[];
  readonly broken: Readonly<Record<string, string>>;
  readonly found: readonly RegExp[];
}[] = [
  {
    name: 'services import shared, never each other',
    check: checkLayering,
    broken: {
      'gateway/src/a.ts': "import { x } from '@grapevine/bff-web/server.ts';",
      'shared/src/b.ts': "\nimport type { Y } from '../../gateway/src/a.ts';",
      'gateway/src/good.ts': "import { z } from '@grapevine/shared/b.ts';",
      'cluster-node/src/c.ts': "import '@grapevine/bff-core/d.ts';",
      'bff-web/src/good.ts': "import '@grapevine/bff-core/d.ts';",
    },
    found: [
      /^gateway\/src\/a\.ts:1: gateway must not import/,
      /^shared\/src\/b\.ts:2: shared must not import/,
      /^cluster-node\/src\/c\.ts:1: cluster-node must not import/,
    ],
  },
  {
    name: 'imports form no circles',
    check: checkCircles,
    broken: {
      'gateway/src/a.ts': "import { b } from './b.ts';\nimport { c } from './c.ts';",
      'gateway/src/b.ts': "import type { A } from './a.ts';\nimport { c } from './c.ts';",
      'gateway/src/c.ts': '',
    },
    found: [/^gateway\/src\/a\.ts → gateway\/src\/b\.ts → gateway\/src\/a\.ts: a circle/],
  },
  {
    name: 'cores use no I/O, clocks, randomness or timers',
    check: checkCores,
    broken: {
      'cluster-node/src/replication/core/clock.ts': '// Date.now() is fine here\nconst now = Date.now();',
      'cluster-node/src/replication/core/timer.ts': 'setTimeout(f, 1);',
      'cluster-node/src/network/wire/keys.ts':
        "import { hkdfSync } from 'node:crypto';\nimport { readFileSync } from 'node:fs';",
      'shared/src/merkle/tree.ts': "import { hash } from '../hash.ts';\nimport type { Socket } from 'node:net';",
      'shared/src/hash.ts': "import { hash } from 'node:crypto';",
      'shared/src/log/id.ts': 'const id = Math.random();',
    },
    found: [
      /^cluster-node\/src\/replication\/core\/clock\.ts:2: Date\.now .*Clock port/,
      /timer\.ts:1: setTimeout/,
      /id\.ts:1: Math\.random .*Random port/,
      /keys\.ts:2: node:fs/,
      /tree\.ts:1: node:crypto \(through \.\.\/hash\.ts\)/,
    ],
  },
  {
    name: 'a node gets time, randomness, files and connections from its ports',
    check: checkNodePorts,
    broken: {
      'cluster-node/src/api/a.ts': 'setInterval(f, 1);\nresponse.setTimeout(1);\nsetImmediate(f);',
      'cluster-node/src/node/b.ts': "import { readFile } from 'node:fs/promises';\nrandomBytes(1);",
      'cluster-node/src/queues/c.ts': "import { machinePorts } from '../start/machine-ports.ts';",
      'cluster-node/src/relay/d.ts': 'pause(1, signal);\npause(1, signal, clock);\nnew LRUCache({ ttl: 1 });',
      'cluster-node/src/start/machine-ports.ts': "import { statSync } from 'node:fs';\nDate.now();",
    },
    found: [
      /a\.ts:1: setInterval/,
      /b\.ts:2: randomBytes/,
      /b\.ts:1: node:fs/,
      /c\.ts:1: \.\.\/start\/machine-ports/,
      /d\.ts:1: pause/,
      /d\.ts:3: ttl/,
    ],
  },
  {
    name: 'browser code imports no Node modules',
    check: checkBrowserCode,
    broken: {
      'bff-web/console/src/page.tsx': "import { readConfig } from '@grapevine/shared/config.ts';",
      'bff-web/console/src/good.ts': "import type { Socket } from 'node:net';",
      'shared/src/config.ts': "import { readFileSync } from 'node:fs';",
    },
    found: [/^bff-web\/console\/src\/page\.tsx:1: node:fs \(through @grapevine\/shared\/config\.ts\)/],
  },
  {
    name: 'only main.ts files use process',
    check: checkProcessUse,
    broken: { 'gateway/src/server.ts': 'const port = process.env.PORT;', 'gateway/src/main.ts': 'run(process.argv);' },
    found: [/^gateway\/src\/server\.ts:1: process\.env outside main\.ts/],
  },
  {
    name: 'file names describe the content',
    check: checkFileNames,
    broken: {
      'shared/src/utils.ts': '',
      'gateway/src/index.ts': '',
      'bff-web/src/topic-helpers.ts': '',
      'shared/src/ports/clock.ts': '',
    },
    found: [/utils\.ts/, /index\.ts/, /topic-helpers\.ts/],
  },
  {
    name: 'every file is used',
    check: checkDeadFiles,
    broken: {
      'shared/src/used.ts': '',
      'shared/src/only-tested.ts': '',
      'shared/src/started-main.ts': '',
      'shared/src/only-tested.test.ts': "import './only-tested.ts';",
      'gateway/src/main.ts': "import '@grapevine/shared/used.ts';\nspawn('shared/src/started-main.ts');",
    },
    found: [/^shared\/src\/only-tested\.ts: nothing uses it/],
  },
  {
    name: 'the folders of shared form layers',
    check: checkFolderLayers,
    broken: {
      'shared/src/log/a.ts': "import '../config/b.ts';\nimport '../errors/c.ts';",
      'shared/src/config/b.ts': "import '../log/a.ts';",
      'shared/src/errors/c.ts': '',
      'shared/src/new/d.ts': '',
    },
    found: [/^shared\/src\/log\/a\.ts:1: .* config;/, /^shared\/src\/new\/d\.ts: new is in no layer/],
  },
  {
    name: 'the folders of the node form layers',
    check: checkFolderLayers,
    broken: {
      'cluster-node/src/store/a.ts': "import '../views/b.ts';\nimport '../network/wire/c.ts';",
      'cluster-node/src/views/b.ts': "import '../store/a.ts';\nimport '../replication/d.ts';",
      'cluster-node/src/network/wire/c.ts': "import '../crypto/e.ts';\nimport '@grapevine/shared/config/f.ts';",
      'cluster-node/src/replication/d.ts': '',
      'cluster-node/src/network/crypto/e.ts': '',
      'cluster-node/src/new/g.ts': '',
      'cluster-node/src/api/streams/h.ts': "import '../i.ts';\nimport '../../main.ts';",
      'cluster-node/src/api/i.ts': '',
      'cluster-node/src/main.ts': "import './api/i.ts';",
    },
    found: [
      /store\/a\.ts:1: .* views;/,
      /views\/b\.ts:2: .* replication;/,
      /g\.ts: new is in no layer/,
      /h\.ts:2: .* from \.;/,
    ],
  },
  {
    name: 'the subfolders of a divided folder have layers of their own',
    check: checkFolderLayers,
    broken: {
      'gateway/src/upstreams/engines/a.ts': "import '../health/b.ts';",
      'gateway/src/upstreams/health/b.ts': "import '../engines/a.ts';",
      'gateway/src/upstreams/new/c.ts': '',
    },
    found: [/a\.ts:1: .* upstreams\/health;/, /c\.ts: upstreams\/new is in no layer/],
  },
  {
    name: 'comments are as wide as code',
    check: checkCommentWidth,
    broken: { 'a.ts': `// ${'x'.repeat(117)}\n  /** ${'x'.repeat(112)} */\nconst text = '${'x'.repeat(120)}';` },
    found: [/^a\.ts:2: a comment has 121 columns/],
  },
  {
    name: 'no unfinished work, skipped tests or paths of one machine',
    check: checkText,
    broken: {
      'a.ts': "test.only('x');",
      'b.ts': "test('x', { skip: true }, f);",
      'c.md': 'TODO: write this',
      'd.md': 'see /home/ada/grapevine/x',
      'e.json': '"https://registry.example.org/x.tgz"',
    },
    found: [/^a\.ts:1/, /^b\.ts:1/, /^c\.md:1/, /^d\.md:1/, /^e\.json:1/],
  },
  {
    name: 'links lead to files and headings',
    check: (tree) => checkLinks(tree, root),
    broken: {
      'docs/a.md': '# A `b`, c\n[good](#a-b-c) [good](../LICENSE) [good](https://example.org) [bad](gone.md) [bad](#d)',
      'cli/src/e.ts': "const hints = ['See docs/a.md#a-b-c.', 'See docs/a.md#f.'];",
    },
    found: [/^docs\/a\.md: docs\/gone\.md does not exist/, /^docs\/a\.md: .* #d;/, /^cli\/src\/e\.ts: .* #f;/],
  },
  {
    name: 'pages of the package link only to its files',
    check: checkPackageLinks,
    broken: {
      'package.json': '{"files": ["docs", "!docs/own", "deploy/a.yml"]}',
      'README.md': '[good](docs/a.md#a) [good](docs/) [bad](docs-old/a.md)',
      'docs/a.md': '[good](../deploy/a.yml) [good](../README.md#a) ![bad](../test/a.png)',
      'docs/b.md': '[bad](own/c.md)',
      'docs/own/c.md': '[good](../../test/b.md)',
      'test/b.md': '[good](a.png)',
    },
    found: [
      /^README\.md: the package lacks docs-old\/a\.md/,
      /^docs\/a\.md: the package lacks test\/a\.png/,
      /^docs\/b\.md: the package lacks docs\/own\/c\.md/,
    ],
  },
  {
    name: 'versions are exact',
    check: checkVersions,
    broken: { 'package.json': '{"devDependencies": {"x": "^1.0.0", "y": "1.0.0"}}' },
    found: [/^package\.json: x is "\^1\.0\.0"/],
  },
  {
    name: 'dependencies are declared where they are used',
    check: checkDependencies,
    broken: {
      'package.json': '{"name": "project"}',
      'gateway/src/user-program.ts': "import { connect } from 'project/client';",
      'gateway/package.json': '{"dependencies": {"jose": "6.0.0", "express": "5.0.0"}}',
      'gateway/src/a.ts':
        "import express from 'express';\nimport { z } from 'zod/v4';\nimport { createServer } from 'node:http';",
    },
    found: [/^gateway\/src\/a\.ts:2: zod is not in gateway\/package\.json/, /nothing in gateway imports jose/],
  },
];

for (const { name, check, broken, found } of rules) {
  describe(name, () => {
    test('holds', () => {
      const problems = check(project);
      assert.equal(problems.length, 0, `\n${problems.join('\n')}`);
    });
    test('is reported when broken', () => {
      const problems = check(makeSourceTree(broken));
      assert.equal(problems.length, found.length, problems.join('\n'));
      for (const [i, pattern] of found.entries()) assert.match(problems[i] ?? '', pattern);
    });
  });
}
