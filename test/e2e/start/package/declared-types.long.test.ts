/** What applications compile against the type declarations of the package. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { writeDeclarations } from '../../../../bin/package/libraries.ts';
import manifest from '../../../../package.json' with { type: 'json' };
import { examplesProgram } from '../../../../tools/docs/library-examples.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { codeBlock } from '../../../fixtures/code-blocks.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { typedProgram, untypedProgram } from './typed-programs.ts';

const compilers = { 5: 'test/node_modules/typescript/bin/tsc', 7: 'node_modules/typescript/bin/tsc' };
const programs = {
  untyped: untypedProgram,
  typed: typedProgram,
  "manual's": codeBlock('docs/messaging/types-and-schemas.md', 'ts', 'interface Order'),
};
let project: Awaited<ReturnType<typeof temporaryFolder>>;

before(async () => {
  project = await temporaryFolder();
  const installed = join(project.path, 'node_modules/grapevine');
  await mkdir(installed, { recursive: true });
  await writeFile(join(installed, 'package.json'), JSON.stringify(manifest));
  writeDeclarations(join(installed, 'dist'));
  for (const name of ['@apollo', '@types', '@urql', 'graphql', 'graphql-ws']) {
    await symlink(join(root, 'node_modules', name), join(project.path, 'node_modules', name));
  }
  await writeFile(join(project.path, 'package.json'), '{"type": "module"}');
});
after(() => project[Symbol.asyncDispose]());

/** Returns what the compiler prints. */
async function compile(compiler, file, program, moreOptions = {}) {
  const compilerOptions = {
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    skipDefaultLibCheck: true,
    noEmit: true,
    module: 'nodenext',
    target: 'es2022',
    lib: ['es2022', 'dom'],
    types: [],
    ...moreOptions,
  };
  await writeFile(join(project.path, file), program);
  await writeFile(join(project.path, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: [file] }));
  const compiling = promisify(execFile)(process.execPath, [join(root, compiler)], { cwd: project.path });
  const { stdout } = await compiling.catch((failure) => failure);
  return stdout;
}

test('the examples in the reference of the library compile', async () => {
  const examples = examplesProgram(await readFile(join(root, 'docs/reference/library.md'), 'utf8'));
  // The mistake in the first line shows that the compiler has checked the program.
  const program = `connect({ url: 1 });\n${examples}`;
  const options = { jsx: 'react-jsx', types: ['node'], skipLibCheck: true };
  const stdout = await compile(compilers[7], 'examples.tsx', program, options);
  const lines = program.split('\n');
  const found = [...stdout.matchAll(/\((\d+),\d+\): error/g)].map(([, line]) => lines[line - 1]);
  assert.deepEqual(found, [lines[0]], `${found.join('\n')}\n${stdout}`);
});

for (const [version, compiler] of Object.entries(compilers)) {
  for (const [name, program] of Object.entries(programs)) {
    test(`TypeScript ${version} finds exactly the mistakes of the ${name} program`, async () => {
      const stdout = await compile(compiler, 'program.ts', program);
      const lines = program.split('\n');
      const found = [...stdout.matchAll(/^(\S+)\((\d+),\d+\): error/gm)].map(([, file, line]) =>
        file === 'program.ts' ? lines[line - 1] : file,
      );
      const expected = lines.filter((_line, i) => ['// wrong', '// This does not compile:'].includes(lines[i - 1]));
      assert.deepEqual([...new Set(found)], expected, `${found.filter((one) => !expected.includes(one))}\n${stdout}`);
    });
  }
}
