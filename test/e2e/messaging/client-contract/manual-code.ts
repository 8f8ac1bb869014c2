/** Runs code blocks of the manual as they are printed. */
import assert from 'node:assert/strict';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import ts from 'typescript';
import { root } from '../../../../tools/runner/test-files.ts';
import { codeBlocks } from '../../../fixtures/code-blocks.ts';

/** The sources take the place of the package. */
const sources = {
  'grapevine/client': '@grapevine/client/connect.ts',
  'grapevine/apollo': '@grapevine/client/apollo/link.ts',
  'grapevine/react': '@grapevine/client/react/hooks.ts',
};
const loaded = new Map<string, ReturnType<typeof load>>();
const importLines = /^import .*\n/gm;

const guides = {
  tokens: 'docs/messaging/client.md#give-a-client-its-token',
  react: 'docs/messaging/react.md',
  apollo: 'docs/how-to/apollo-and-urql.md#apollo-client',
  urql: 'docs/how-to/apollo-and-urql.md#urql',
};

/** Returns the first block of a guide that contains `text`. */
export function blockWith(guide: keyof typeof guides, text: string): string {
  const blocks = ['js', 'jsx', 'tsx'].flatMap((language) => codeBlocks(guides[guide], language));
  return blocks.find((code) => code.includes(text)) ?? assert.fail(`${guides[guide]} has no block with ${text}`);
}

/** Returns what the blocks declare. `given` has what they take for granted, and `modules` replaces imports. */
export async function runBlocks<Declared>(blocks: readonly string[], given: object, modules = {}): Promise<Declared> {
  const code = blocks.join('\n').replace(/^export /gm, '');
  const replaced: Record<string, string> = { ...sources, ...modules };
  const imports = code
    .match(importLines)
    ?.map((line) => line.replace(/'(.*)'/, (_, name) => `'${replaced[name] ?? name}'`));
  const names = [...code.matchAll(/^(?:const|function) (\w+)/gm)].map(([, name]) => name);
  const program = `${imports?.join('')}
    export default ({ ${Object.keys(given)} }) => { ${code.replace(importLines, '')}\n return { ${names} }; };`;
  const loading = loaded.get(program) ?? load(program);
  loaded.set(program, loading);
  return (await loading).default(given) as Declared;
}

async function load(program: string): Promise<{ default(given: object): unknown }> {
  // The file is below the project, where the code finds its libraries.
  const directory = join(root, 'test/output');
  const file = join(directory, `guide-${crypto.randomUUID()}.mjs`);
  await mkdir(directory, { recursive: true });
  const options = { jsx: ts.JsxEmit.ReactJSX, target: ts.ScriptTarget.ESNext, module: ts.ModuleKind.ESNext };
  await writeFile(file, ts.transpile(program, options));
  return import(file).finally(() => rm(file));
}
