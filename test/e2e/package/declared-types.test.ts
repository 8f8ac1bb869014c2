/** What applications compile against the type declarations of the package. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { writeDeclarations } from '../../../bin/package/libraries.ts';
import manifest from '../../../package.json' with { type: 'json' };
import { codeBlocks } from '../../fixtures/code-blocks.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { root } from '../../runner/test-files.ts';
import { typedProgram, untypedProgram } from './typed-programs.ts';

const compilers = { 5: 'test/node_modules/typescript/bin/tsc', 7: 'node_modules/typescript/bin/tsc' };
const programs = {
  untyped: untypedProgram,
  typed: typedProgram,
  "manual's": codeBlocks('docs/build/types.md', 'ts')[0],
};
let project: Awaited<ReturnType<typeof temporaryFolder>>;

before(async () => {
  project = await temporaryFolder();
  const installed = join(project.path, 'node_modules/grapevine');
  await mkdir(installed, { recursive: true });
  await writeFile(join(installed, 'package.json'), JSON.stringify(manifest));
  writeDeclarations(join(installed, 'dist'));
  await symlink(join(root, 'node_modules/@types'), join(project.path, 'node_modules/@types'));
  await writeFile(join(project.path, 'package.json'), '{"type": "module"}');
});
after(() => project[Symbol.asyncDispose]());

for (const [version, compiler] of Object.entries(compilers)) {
  for (const [name, program] of Object.entries(programs)) {
    test(`TypeScript ${version} finds exactly the mistakes of the ${name} program`, async () => {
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
      };
      await writeFile(join(project.path, 'program.ts'), program);
      await writeFile(join(project.path, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['program.ts'] }));
      const compiling = promisify(execFile)(process.execPath, [join(root, compiler)], { cwd: project.path });
      const { stdout } = await compiling.catch((failure) => failure);

      const lines = program.split('\n');
      const found = [...stdout.matchAll(/^(\S+)\((\d+),\d+\): error/gm)].map(([, file, line]) =>
        file === 'program.ts' ? lines[line - 1] : file,
      );
      const expected = lines.filter((_line, i) => ['// wrong', '// This does not compile:'].includes(lines[i - 1]));
      assert.deepEqual([...new Set(found)], expected, `${found.filter((one) => !expected.includes(one))}\n${stdout}`);
    });
  }
}
