import { join } from 'node:path';
import ts from 'typescript';
import { root } from '../runner/test-files.ts';
import { type Declaration, type Export, exportsOf, parse } from './declarations.ts';
import { type Entry, entryText, shownOf } from './library-entry.ts';
import { blocks, code, linkTo, table } from './markdown.ts';
import { mentionedBy, shapeOf } from './members.ts';

const modules = [
  {
    name: 'grapevine/client',
    source: 'client/src/connect.ts',
    purpose: 'Publishes, reads and subscribes, and works on queues; in browsers, Node and React Native.',
  },
  { name: 'grapevine/react', source: 'client/src/react/hooks.ts', purpose: 'Hooks for the client.' },
  {
    name: 'grapevine/apollo',
    source: 'client/src/apollo/link.ts',
    purpose: 'Connects Apollo Client or urql, and resumes their subscriptions.',
  },
  {
    name: 'grapevine/encryption',
    source: 'client/src/encryption/encryption.ts',
    purpose: 'Encrypts bodies and results with keys that the cluster never sees.',
  },
  {
    name: 'grapevine/testing',
    source: 'bin/package/testing.ts',
    purpose: "Starts Grapevine for an application's tests.",
  },
  {
    name: 'grapevine/server',
    source: 'bin/package/server.ts',
    purpose: 'For backends that sign tokens, and for services behind the gateway.',
  },
  {
    name: 'grapevine/verifier',
    source: 'bin/package/verifier.ts',
    purpose: "Checks proofs on the reader's own machine.",
  },
];

const introduction = `# Library

Everything that the package exports. A \`signal\` among the options of a call is an \`AbortSignal\` that ends it.

\`node tools/docs/main.ts\` generates this page from the declarations and their comments.`;

/** In the order of the page. */
const groups = ['Functions', 'Classes', 'Objects that calls return', 'Errors', 'Types'] as const;

/** The content of docs/reference/library.md. */
export function libraryPage(): string {
  const found = modules.map((module) => ({ ...module, exports: exportsOf(parse(join(root, module.source))) }));
  const exported = new Set(found.flatMap(({ exports }) => exports.map(({ declaration }) => declaration)));
  const entryOf = (one: Export): Entry => ({ ...one, ...shapeOf(one, exported) });
  const listed = new Set(exported);
  const sections = found.map(({ name, exports }) => {
    const entries = exports.map(entryOf).sort(byName);
    const lists = groups.map((title) => ({ title, entries: entries.filter((one) => groupOf(one) === title) }));
    const others = {
      title: 'Types that these use, and that cannot be imported',
      entries: otherTypesOf(entries, listed, entryOf),
    };
    return { name, lists: [...lists, others].filter((list) => list.entries.length > 0) };
  });
  const anchors = anchorsOf(sections.flatMap(({ lists }) => lists.flatMap(({ entries }) => entries)));
  const link = (to: Declaration): string => linkTo(anchors.get(to) ?? '', code(to.name?.getText() ?? ''));
  const contents = modules.map(({ name, purpose }) => [linkTo(name, code(name)), purpose]);
  const texts = sections.flatMap(({ name, lists }) => [
    `## ${code(name)}`,
    ...lists.map(({ title, entries }) => `**${title}:** ${entries.map((one) => link(one.declaration)).join(', ')}`),
    ...lists.flatMap(({ entries }) => entries.map((entry) => entryText(entry, link))),
  ]);
  return `${blocks(introduction, table(['module', 'purpose'], contents), ...texts)}\n`;
}

function groupOf({ declaration, isTypeOnly, bases }: Entry): (typeof groups)[number] {
  if (ts.isInterfaceDeclaration(declaration) || ts.isTypeAliasDeclaration(declaration)) return 'Types';
  if (!ts.isClassDeclaration(declaration)) return 'Functions';
  // Errors are the only subclasses.
  if (bases.length > 0) return 'Errors';
  return isTypeOnly ? 'Objects that calls return' : 'Classes';
}

function byName(a: Export, b: Export): number {
  return a.name.localeCompare(b.name, 'en');
}

/** Returns the declarations that `entries` mention, directly or not, and that are not `listed` yet. Adds them there. */
function otherTypesOf(
  entries: readonly Entry[],
  listed: Set<Declaration>,
  entryOf: (one: Export) => Entry,
): readonly Entry[] {
  const all = [...entries];
  for (const entry of all) {
    for (const declaration of mentionedBy(shownOf(entry)).filter((one) => !listed.has(one))) {
      listed.add(declaration);
      all.push(entryOf({ name: declaration.name?.getText() ?? '', declaration, isTypeOnly: true }));
    }
  }
  return all.slice(entries.length).sort(byName);
}

/** Returns the anchors of the headings. GitHub numbers those that repeat. */
function anchorsOf(entries: readonly Export[]): ReadonlyMap<Declaration, string> {
  const namesakes = Map.groupBy(entries, ({ name }) => name.toLowerCase());
  return new Map(
    [...namesakes].flatMap(([name, group]) =>
      group.map(({ declaration }, index) => [declaration, index === 0 ? name : `${name}-${index}`] as const),
    ),
  );
}
