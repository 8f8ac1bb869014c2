import { z } from 'zod';
import { type SourceTree, workspaceOf } from './source-tree.ts';

const versions = z.record(z.string(), z.string()).default({});
const manifestSchema = z.object({
  dependencies: versions,
  devDependencies: versions,
  optionalDependencies: versions,
  peerDependencies: versions,
});

const exact = /^(npm:@?[\w./-]+@)?\d+\.\d+\.\d+(-[\w.]+)?$/;

/** All versions are exact, because npm under an old Node would silently choose older major versions. */
export function checkVersions(tree: SourceTree): string[] {
  const problems: string[] = [];
  for (const { path, text } of tree.values()) {
    if (!/(^|\/)package\.json$/.test(path)) continue;
    const { dependencies, devDependencies, optionalDependencies } = manifestSchema.parse(JSON.parse(text));
    for (const [name, version] of Object.entries({ ...dependencies, ...devDependencies, ...optionalDependencies })) {
      if (!exact.test(version)) problems.push(`${path}: ${name} is "${version}"; write one exact version`);
    }
  }
  return problems;
}

/** The dependencies in a workspace's package.json are exactly the packages that its code imports. */
export function checkDependencies(tree: SourceTree): string[] {
  const problems: string[] = [];
  const project = nameOfProject(tree);
  for (const { path, text } of tree.values()) {
    const [, workspace] = /^([\w-]+)\/package\.json$/.exec(path) ?? [];
    if (workspace === undefined) continue;
    const { dependencies, peerDependencies } = manifestSchema.parse(JSON.parse(text));
    const declared = new Set(Object.keys({ ...dependencies, ...peerDependencies }));
    const used = packagesUsedBy(workspace, tree);
    for (const [name, place] of used) {
      if (name !== project && !declared.has(name))
        problems.push(`${place}: ${name} is not in ${path}; add it there with its exact version`);
    }
    for (const name of declared) {
      if (!used.has(name)) problems.push(`${path}: nothing in ${workspace} imports ${name}; remove it`);
    }
  }
  return problems;
}

/** Programs for users of the package import the project under this name; no workspace can depend on it. */
function nameOfProject(tree: SourceTree): string | undefined {
  const manifest = tree.get('package.json');
  return manifest && z.object({ name: z.string() }).parse(JSON.parse(manifest.text)).name;
}

/** Returns the imported packages, each with the position of its first import. */
function packagesUsedBy(workspace: string, tree: SourceTree): ReadonlyMap<string, string> {
  const used = new Map<string, string>();
  for (const file of tree.values()) {
    // Tests can use packages of the test workspace, such as fast-check.
    if (workspaceOf(file.path) !== workspace || (workspace !== 'test' && /\.(test|fixture)\.ts$/.test(file.path)))
      continue;
    // Code also uses a package if it reads one of its files.
    const resolved = file.text.split('\n').flatMap((text, i) => {
      const [, specifier] = /import\.meta\.resolve\('([^']+)'\)/.exec(text) ?? [];
      return specifier === undefined ? [] : [{ specifier, line: i + 1 }];
    });
    for (const { specifier, line } of [...file.imports, ...resolved]) {
      const [, name] = /^((?:@[\w.-]+\/)?[a-z][\w.-]*)(\/|$)/.exec(specifier) ?? [];
      if (name !== undefined && !used.has(name)) used.set(name, `${file.path}:${line}`);
    }
  }
  return used;
}
