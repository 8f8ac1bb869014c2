import { join } from 'node:path';
import ts from 'typescript';
import { root } from '../runner/test-files.ts';
import { commentOf, type Declaration, type Export, exportsOf, parse } from './declarations.ts';
import { blocks, code, codeBlock, linkTo, prose, table } from './markdown.ts';
import { membersOf, mentionedBy, signatureOf, typeOf } from './signatures.ts';

const modules = [
  {
    name: 'grapevine/client',
    source: 'client/src/connect.ts',
    purpose: 'Publishes, reads and subscribes, and works on queues; in browsers, Node and React Native.',
  },
  { name: 'grapevine/react', source: 'client/src/react/hooks.ts', purpose: 'Hooks for the client.' },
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

Everything that the package exports.

\`node test/docs/main.ts\` generates this page from the declarations and their comments.`;

/** The content of docs/reference/library.md. */
export function libraryPage(): string {
  const listed = new Set<Declaration>();
  const sections = modules.map(({ name, source, purpose }) => {
    const exported = exportsOf(parse(join(root, source))).toSorted(byImportance);
    for (const { declaration } of exported) listed.add(declaration);
    return { name, purpose, exported, others: otherTypesOf(exported, listed) };
  });
  const headings = headingsOf(sections.flatMap(({ exported, others }) => [...exported, ...others]));
  const link = ({ name, declaration }: Export): string => linkTo(headings.get(declaration) ?? '', code(name));
  const contents = sections.map(({ name, purpose }) => [linkTo(name, code(name)), purpose]);
  const texts = sections.flatMap(({ name, exported, others }) => [
    `## ${code(name)}`,
    indexLine('Functions and classes', exported.filter(isValue).map(link)),
    indexLine('Types', exported.filter((one) => !isValue(one)).map(link)),
    indexLine('Types that these use, and that cannot be imported', others.map(link)),
    ...[...exported, ...others].map((entry) => entryText(entry, headings)),
  ]);
  return `${blocks(introduction, table(['module', 'purpose'], contents), ...texts)}\n`;
}

function indexLine(title: string, links: readonly string[]): string {
  return links.length === 0 ? '' : `**${title}:** ${links.join(', ')}`;
}

function isValue({ declaration }: Export): boolean {
  return !ts.isInterfaceDeclaration(declaration) && !ts.isTypeAliasDeclaration(declaration);
}

/** Functions, classes that users construct, classes whose objects they are given, errors (the only subclasses), types. */
function byImportance(a: Export, b: Export): number {
  const rank = (entry: Export): number => {
    if (!ts.isClassDeclaration(entry.declaration)) return isValue(entry) ? 0 : 4;
    if (entry.declaration.heritageClauses?.some(({ token }) => token === ts.SyntaxKind.ExtendsKeyword)) return 3;
    return entry.isTypeOnly ? 2 : 1;
  };
  return rank(a) - rank(b) || a.name.localeCompare(b.name, 'en');
}

/** Returns the declarations that the exports mention, directly or not, and that are not `listed` yet. Adds them there. */
function otherTypesOf(exported: readonly Export[], listed: Set<Declaration>): readonly Export[] {
  const entries = [...exported];
  for (const entry of entries) {
    for (const declaration of mentionedBy(entry).filter((one) => !listed.has(one))) {
      listed.add(declaration);
      entries.push({ name: declaration.name?.getText() ?? '', declaration, isTypeOnly: true });
    }
  }
  return entries.slice(exported.length).sort((a, b) => a.name.localeCompare(b.name, 'en'));
}

/** Returns the anchors of the headings. GitHub numbers those that repeat. */
function headingsOf(entries: readonly Export[]): ReadonlyMap<Declaration, string> {
  const groups = Map.groupBy(entries, ({ name }) => name.toLowerCase());
  return new Map(
    [...groups].flatMap(([name, group]) =>
      group.map(({ declaration }, index) => [declaration, index === 0 ? name : `${name}-${index}`] as const),
    ),
  );
}

function entryText(entry: Export, headings: ReadonlyMap<Declaration, string>): string {
  const { name, declaration } = entry;
  const members = membersOf(entry);
  const methods = members.filter(isMethod);
  const properties = members
    .filter((member) => !isMethod(member))
    .map((member) => [
      code(`${member.name?.getText()}${'questionToken' in member && member.questionToken ? '?' : ''}`),
      code(typeOf(member).replace(/\/\*\*.*?\*\/|\breadonly (?=\w+\??:)/gs, '')),
      prose(commentOf(member)),
    ]);
  const links = mentionedBy(entry).map((one) => linkTo(headings.get(one) ?? '', code(one.name?.getText() ?? '')));
  return blocks(
    `### ${code(name)}`,
    codeBlock('ts', signatureOf(declaration)),
    prose(commentOf(declaration)),
    table(['property', 'type', 'description'], properties),
    links.length === 0 ? '' : `See ${links.join(', ')}.`,
    ...methods.flatMap((method) => [
      `#### ${code(method.name === undefined ? `new ${name}` : `${name}.${method.name.getText()}`)}`,
      codeBlock('ts', signatureOf(method)),
      prose(commentOf(method)),
    ]),
  );
}

function isMethod<Member extends ts.Node>(member: Member): member is Member & ts.SignatureDeclaration {
  return ts.isFunctionLike(member) && !ts.isAccessor(member);
}
