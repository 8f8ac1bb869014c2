import { posix } from 'node:path';
import { isProduct, type SourceTree } from './source-tree.ts';

/** Folders, lowest layer first. A folder imports only from itself and from earlier lines. */
type Layers = readonly (readonly string[])[];

const shared: Layers = [
  ['errors', 'ports', 'process', 'http-client'],
  ['files'],
  ['encoding', 'progress', 'resilience', 'telemetry', 'web-sockets'],
  ['merkle', 'registry'],
  ['log'],
  ['contracts'],
  ['end-users', 'http', 'verifier'],
  ['audit', 'health', 'identity', 'node-calls'],
  ['config', 'server-library'],
  ['routes', 'run-service'],
  ['redis'],
];

const node: Layers = [
  ['log'],
  ['background', 'network', 'relay'],
  ['closed-logs'],
  ['store'],
  ['replication', 'views'],
  ['retention'],
  ['archive'],
  ['integrity', 'publishing'],
  ['message-schemas', 'migrations', 'reconciliation', 'revocations'],
  ['node'],
  ['queues'],
  ['api'],
  ['start'],
  ['.'],
];

const gateway: Layers = [
  ['collections', 'http'],
  ['request'],
  ['limit', 'rpc'],
  ['listen'],
  ['identify'],
  ['upstreams/engines'],
  ['upstreams/health'],
  ['upstreams/choice'],
  ['upstreams/forwarding'],
  ['cache', 'compose'],
  ['observe'],
  ['reload'],
  ['admin'],
  ['workers'],
  ['.'],
];

/**
 * Each subfolder of a folder in `divided` has a layer of its own. The name of such a folder, like `.` for the root,
 * stands for the files directly in it.
 */
const trees: readonly { root: string; layers: Layers; divided: readonly string[] }[] = [
  { root: 'shared/src/', layers: shared, divided: [] },
  { root: 'cluster-node/src/', layers: node, divided: [] },
  { root: 'gateway/src/', layers: gateway, divided: ['upstreams'] },
];

interface Folder {
  readonly root: string;
  readonly name: string;
  /** -1 if the folder is in no layer. */
  readonly layer: number;
}

/** The folders of shared code, the node and the gateway form layers. */
export function checkFolderLayers(tree: SourceTree): string[] {
  const problems: string[] = [];
  for (const { path, imports } of tree.values()) {
    if (!isProduct(path)) continue;
    const folder = folderOf(path);
    if (folder?.layer === -1) {
      problems.push(`${path}: ${folder.name} is in no layer; add it to tools/tidy/folder-layers.ts`);
      continue;
    }
    for (const { target = '', line } of imports) {
      const other = folderOf(target);
      if (other === undefined || other.root !== folder?.root) continue;
      if (other.name === folder.name || other.layer < folder.layer) continue;
      problems.push(`${path}:${line}: must not import from ${other.name}; move that code to a lower layer`);
    }
  }
  return problems;
}

/** Undefined outside the trees that have layers. */
function folderOf(path: string): Folder | undefined {
  const tree = trees.find(({ root }) => path.startsWith(root));
  if (tree === undefined) return undefined;
  const { root, layers, divided } = tree;
  const [first = '.', ...inner] = posix.dirname(path.slice(root.length)).split('/');
  let name = first;
  for (const folder of inner) {
    if (!divided.includes(name)) break;
    name += `/${folder}`;
  }
  return { root, name, layer: layers.findIndex((layer) => layer.includes(name)) };
}
