import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../../tools/runner/test-files.ts';
import { snippetsOf } from '../../start/readme/snippets.ts';

/** The sections that the rehearsals run, by their pages in docs/operate. */
const titles = {
  'several-machines': ['Start', 'Change options and credentials'],
  nodes: ['Adding a node', 'Removing a node'],
  'replace-node': ['A voter on a new host', 'Another node on a new host'],
  restart: ['Restart', 'Change a rule', 'Upgrade', 'Abandon an upgrade'],
  'separate-services': [
    'Give each role its own hosts',
    'Upgrade separate services',
    'Move a host to `serve`',
    'Move a host to separate services',
  ],
  kubernetes: [
    'Install',
    'Check the cluster',
    'Change the configuration',
    'Change keys and API keys',
    'Replace a lost volume',
    'Change the number of nodes',
  ],
  backups: ['On several machines'],
  connectors: ['Start them with `serve`'],
} as const;
export type Title = (typeof titles)[keyof typeof titles][number];

const read = (page: string): string => readFileSync(join(root, `docs/operate/${page}.md`), 'utf8');

const sections = new Map(
  Object.entries(titles).flatMap(([page, expected]) => {
    const found = read(page)
      .split(/^## /m)
      .map((text) => [text.split('\n')[0], snippetsOf(text).map(({ commands }) => commands)] as const)
      .filter(([, blocks]) => blocks.length > 0);
    // These pages are also about other kinds of deployments.
    if (!['backups', 'connectors'].includes(page))
      assert.deepEqual(
        found.map(([title]) => title),
        expected,
      );
    return found;
  }),
);

/** Returns the commands of a section's `sh` block. */
export function commandsOf(title: Title, block = 0): string {
  return sections.get(title)?.[block] ?? assert.fail(`"${title}" has no block ${block}`);
}

/** Returns the last code in the row for `task`, in the table of changes to a deployment. */
export function codeFor(task: string): string {
  const row = new RegExp(`^\\| ${task}.*\`(.+)\`.* \\|$`, 'm');
  return row.exec(read('several-machines'))?.[1] ?? assert.fail(`there is no row for "${task}"`);
}
