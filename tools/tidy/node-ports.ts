import { isProduct, type SourceTree } from './source-tree.ts';

const root = 'cluster-node/src/';

/** The real side of the ports, and the commands for stopped nodes. The simulator runs all other code of a node. */
export const nodeAdapters = [
  /^[\w-]*main\.ts$/,
  /^start\/(start-node|machine-\w+)\.ts$/,
  /^api\/listen-for-api\.ts$/,
  /^integrity\/fsck\//,
  /^migrations\/(find-signer|unsigned-commit)\.ts$/,
  /^network\/registry\/open-registry\.ts$/,
  /^network\/transport\/(advertised-host|default-datagram-bytes|host-lookup|sealing-keys|udp-transport)\.ts$/,
  /^archive\/(call-archive|chunk-window|move-to-s3|open-archive|nats-\w+|s3-\w+)\.ts$/,
  /^store\/compaction\//,
  /^store\/data-directory\/(database-identity|disk-directory|directory-lock|use-mark)\.ts$/,
  /^node\/open-node-store\.ts$/,
  /^store\/(journal\/(?!changes\.ts)|lmdb\/)/,
  /^store\/disk\/(durable-file|file-system-space)\.ts$/,
];

/** Its hashes have a secret seed, on which no result depends. */
const seedsItself = `${root}store/change-map.ts`;

/** `setImmediate` is allowed: it lets other work run, and takes no time. */
const banned = [
  /\b(Date\.now|performance\.now|AbortSignal\.timeout|systemClock)\b|\bnew Date\(\)|\b(uptime|hrtime)\(/,
  /(?<!\.)\b(globalThis\.)?set(Timeout|Interval)\b/,
  // Without a clock, it takes the timers of the system.
  /(?<![.#])\bpause\((?!\)|.*\bclock\b)/,
  /\b(Math\.random|getRandomValues|random(Bytes|UUID|Int|Fill\w*)|generateKeyPair\w*|systemRandom)\b/,
  /\b(directFetch|globalThis\.fetch)\b/,
];
const bannedModules = [
  /^(node:(child_process|dgram|dns|fs|http2?|https|sqlite|tls|worker_threads)|lmdb|undici)\b/,
  /^@grapevine\/shared\/(files|http\/listen)\b/,
];

/** A node gets time, randomness, files and connections only from its ports. */
export function checkNodePorts(tree: SourceTree): string[] {
  const isAdapter = (path = ''): boolean =>
    path.startsWith(root) && nodeAdapters.some((adapter) => adapter.test(path.slice(root.length)));
  const problems: string[] = [];
  for (const { path, code, imports } of tree.values()) {
    if (!isProduct(path) || !path.startsWith(root) || isAdapter(path) || path === seedsItself) continue;
    const report = (line: number, found: string): number =>
      problems.push(`${path}:${line}: ${found} outside an adapter; use a port of ${root}start/node-ports.ts`);
    for (const [index, line] of code.entries()) {
      for (const [found] of banned.map((pattern) => pattern.exec(line) ?? [])) if (found) report(index + 1, found);
    }
    // Otherwise an `LRUCache` ages by the system's clock.
    const cacheAt = code.findIndex((line) => /\bttl:/.test(line));
    if (cacheAt >= 0 && !code.some((line) => line.includes('agingBy('))) report(cacheAt + 1, 'ttl without agingBy');
    for (const { specifier, line, isType, target } of imports) {
      if (!isType && (bannedModules.some((name) => name.test(specifier)) || isAdapter(target))) report(line, specifier);
    }
  }
  return problems;
}
