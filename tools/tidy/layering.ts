import { isProduct, type SourceFile, type SourceTree, workspaceOf } from './source-tree.ts';

/** The workspaces that the code of each workspace may import. No service imports another. */
const allowed: Readonly<Record<string, readonly string[]>> = {
  shared: ['shared'],
  // Applications load it: it has no dependencies at all.
  client: ['client'],
  'cluster-node': ['cluster-node', 'shared'],
  'bff-core': ['bff-core', 'shared'],
  // The console is an application of the client library.
  'bff-web': ['bff-web', 'bff-core', 'client', 'shared'],
  'bff-mobile': ['bff-mobile', 'bff-core', 'shared'],
  'bff-service': ['bff-service', 'bff-core', 'shared'],
  gateway: ['gateway', 'shared'],
  // Applications of the client library that come with the product.
  connectors: ['connectors', 'client', 'shared'],
  cli: ['cli', 'client', 'shared'],
};
/** Lists all services for the programs that run them in one process. */
const singleProcess = 'cli/src/all-services.ts';

/** The code of a workspace imports only the workspaces that `allowed` names. */
export function checkLayering(tree: SourceTree): string[] {
  const problems: string[] = [];
  for (const file of tree.values()) {
    const workspace = workspaceOf(file.path);
    if (!isProduct(file.path) || file.path === singleProcess) continue;
    for (const { specifier, line, target } of file.imports) {
      if (target === undefined) continue;
      const other = workspaceOf(target);
      if (allowed[workspace]?.includes(other) === true) continue;
      problems.push(
        `${file.path}:${line}: ${workspace} must not import ${specifier}; move shared code to shared/src, or call the API of ${other}`,
      );
    }
  }
  return problems;
}

/** A folder whose code does not depend on Node. */
interface PortableFolder {
  readonly folder: string;
  /** Node's modules that it can import all the same, because they only compute. */
  readonly modules: readonly string[];
}

/** Code that runs in browsers. */
const browserCode: readonly PortableFolder[] = [
  { folder: 'bff-web/console/src/', modules: [] },
  { folder: 'client/src/', modules: [] },
];

/** Code that behaves the same in a simulator, in a browser and in a node. */
const cores: readonly PortableFolder[] = [
  { folder: 'cluster-node/src/log/', modules: [] },
  { folder: 'cluster-node/src/replication/core/', modules: [] },
  { folder: 'cluster-node/src/queues/core/', modules: [] },
  { folder: 'cluster-node/src/network/wire/', modules: ['node:crypto'] },
  { folder: 'shared/src/encoding/', modules: [] },
  { folder: 'shared/src/merkle/', modules: [] },
  { folder: 'shared/src/log/', modules: [] },
  { folder: 'shared/src/verifier/', modules: [] },
];

const bannedInCores: readonly { readonly pattern: RegExp; readonly instead: string }[] = [
  {
    pattern: /\bDate\.now\b|\bnew Date\(\)|\bperformance\.\w/,
    instead: 'use the Clock port (shared/src/ports/clock.ts)',
  },
  {
    pattern: /\bMath\.random\b|\bgetRandomValues\b|\brandom(Bytes|UUID|Int|Fill)\b/,
    instead: 'use the Random port (shared/src/ports/random.ts)',
  },
  {
    pattern: /\bset(Timeout|Interval|Immediate)\b|\bqueueMicrotask\b/,
    instead: 'return an effect; the driver sets the timers',
  },
  { pattern: /\bfetch\(|\bconsole\.\w/, instead: 'return an effect; the driver carries it out' },
];

/**
 * Cores use no clock, randomness or timers. Neither they nor the files that they load import Node's modules for I/O.
 */
export function checkCores(tree: SourceTree): string[] {
  const problems: string[] = [];
  for (const file of productIn(cores, tree)) {
    for (const [index, line] of file.code.entries()) {
      for (const { pattern, instead } of bannedInCores) {
        const found = pattern.exec(line);
        if (found !== null) problems.push(`${file.path}:${index + 1}: ${found[0]} in a core; ${instead}`);
      }
    }
  }
  return [...problems, ...checkNodeModules(cores, tree)];
}

/** Neither browser code nor the files that it loads import Node's modules. */
export function checkBrowserCode(tree: SourceTree): string[] {
  return checkNodeModules(browserCode, tree);
}

function productIn(folders: readonly PortableFolder[], tree: SourceTree): SourceFile[] {
  return [...tree.values()].filter(
    ({ path }) => isProduct(path) && folders.some(({ folder }) => path.startsWith(folder)),
  );
}

function checkNodeModules(folders: readonly PortableFolder[], tree: SourceTree): string[] {
  return folders.flatMap((one) => productIn([one], tree).flatMap((file) => nodeModulesBehind(file, one, tree)));
}

function nodeModulesBehind(file: SourceFile, { folder, modules }: PortableFolder, tree: SourceTree): string[] {
  const problems: string[] = [];
  for (const { specifier, line, isType, target } of file.imports) {
    if (isType) continue;
    const behind = specifier.startsWith('node:') ? [specifier] : [...loadedModules(target, tree)];
    for (const module of behind.filter((name) => !modules.includes(name))) {
      const how = behind[0] === specifier ? '' : ` (through ${specifier})`;
      problems.push(
        `${file.path}:${line}: ${module}${how} in ${folder}; pass a port as an argument, and import Node's modules in its implementation`,
      );
    }
  }
  return problems;
}

/** Returns Node's modules that `start` loads, directly or through other files. */
function loadedModules(start: string | undefined, tree: SourceTree): ReadonlySet<string> {
  const modules = new Set<string>();
  const seen = new Set<string>();
  const waiting = start === undefined ? [] : [start];
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    if (seen.has(path)) continue;
    seen.add(path);
    for (const { specifier, isType, target } of tree.get(path)?.imports ?? []) {
      if (isType) continue;
      if (specifier.startsWith('node:')) modules.add(specifier);
      if (target !== undefined) waiting.push(target);
    }
  }
  return modules;
}

const processUse =
  /\bprocess\.(argv|cwd|env|execPath|exit|exitCode|hrtime|kill|memoryUsage|nextTick|off|on|once|pid|platform|send|stderr|stdin|stdout|uptime|version)\b|'node:process'/;

/** Only `main.ts` files use `process`. All other code gets what it needs as arguments, and can be tested. */
export function checkProcessUse(tree: SourceTree): string[] {
  const problems: string[] = [];
  for (const file of tree.values()) {
    if (!isProduct(file.path) || /(^|[/-])main\.ts$/.test(file.path)) continue;
    for (const [index, line] of file.code.entries()) {
      const found = processUse.exec(line);
      if (found !== null) {
        problems.push(`${file.path}:${index + 1}: ${found[0]} outside main.ts; pass the value from there`);
      }
    }
  }
  return problems;
}
