import { isProduct, type SourceTree } from './source-tree.ts';

const source = 'shared/src/';

/** The folders of `shared/src`, lowest layer first. A folder imports only from itself and from earlier lines. */
const layers: readonly (readonly string[])[] = [
  ['errors', 'ports', 'process', 'http-client'],
  ['encoding', 'files', 'resilience', 'telemetry', 'web-sockets'],
  ['merkle', 'registry'],
  ['log'],
  ['contracts'],
  ['http', 'shares', 'verifier'],
  ['audit', 'identity', 'node-calls'],
  ['config', 'server'],
  ['service'],
  ['bff', 'redis'],
];

/** The folders of `shared/src` form layers, and only the BFFs import the one that is named after them. */
export function checkFolderLayers(tree: SourceTree): string[] {
  const problems: string[] = [];
  for (const { path, imports } of tree.values()) {
    if (!isProduct(path)) continue;
    const folder = folderOf(path);
    if (folder !== undefined && layerOf(folder) === -1) {
      problems.push(`${path}: ${folder} is in no layer; add it to test/tidy/folder-layers.ts`);
      continue;
    }
    for (const { target = '', line } of imports) {
      const other = folderOf(target);
      if (other === undefined || other === folder) continue;
      const isAllowed =
        folder === undefined ? other !== 'bff' || path.startsWith('bff-') : layerOf(other) < layerOf(folder);
      if (!isAllowed) problems.push(`${path}:${line}: must not import from ${other}; move that code to a lower layer`);
    }
  }
  return problems;
}

/** Undefined outside `shared/src`. */
function folderOf(path: string): string | undefined {
  return path.startsWith(source) ? path.slice(source.length).split('/')[0] : undefined;
}

function layerOf(folder: string): number {
  return layers.findIndex((layer) => layer.includes(folder));
}
