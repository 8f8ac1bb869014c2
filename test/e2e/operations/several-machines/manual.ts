import assert from 'node:assert/strict';
import { manualText } from '../../../fixtures/code-blocks.ts';
import { snippetsOf } from '../../start/readme/snippets.ts';

/** The sections that the rehearsals run, by the pages or sections that contain them. */
const titles = {
  'docs/operations/cluster.md#run-on-several-machines': ['Start', 'Change options and credentials'],
  'docs/operations/nodes.md#add-and-remove-nodes': ['Adding a node', 'Removing a node'],
  'docs/operations/nodes.md#replace-a-dead-node': ['A voter on a new host', 'Another node on a new host'],
  'docs/operations/upgrade.md#restart-without-downtime': ['Restart', 'Change a rule', 'Upgrade', 'Abandon an upgrade'],
  'docs/how-to/scale-out.md#run-separate-services': [
    'Give each role its own hosts',
    'Upgrade separate services',
    'Move a host to `serve`',
    'Move a host to separate services',
  ],
  'docs/how-to/containers.md#run-on-kubernetes': [
    'Install',
    'Check the cluster',
    'Change the configuration',
    'Change keys and API keys',
    'Replace a lost volume',
    'Change the number of nodes',
  ],
  'docs/operations/backups.md#on-several-machines': ['On several machines'],
  'docs/operations/recover-a-node.md#reset-a-node': ['Reset a node'],
  'docs/how-to/webhooks.md#start-them-with-serve': ['Start them with `serve`'],
} as const;
export type Title = (typeof titles)[keyof typeof titles][number];

const sections = new Map(
  Object.entries(titles).flatMap(([address, expected]) => {
    const found = manualText(address)
      .split(/^##+ /m)
      .map((text) => [text.split('\n')[0], snippetsOf(text).map(({ commands }) => commands)] as const)
      .filter(([, blocks]) => blocks.length > 0);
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
  return (
    row.exec(manualText('docs/operations/cluster.md#run-on-several-machines'))?.[1] ??
    assert.fail(`there is no row for "${task}"`)
  );
}
