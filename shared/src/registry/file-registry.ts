import { GrapevineError } from '../errors/grapevine-error.ts';
import { WatchedFiles, type WatchedFilesOptions } from '../files/watched-files.ts';
import { distinctPeers, maxWeight, type PeerAddress, parsePeerAddress, samePeers } from './peer-address.ts';
import type { PeerRegistry, PeersListener } from './peer-registry.ts';

export interface FileRegistryOptions extends Pick<WatchedFilesOptions<unknown>, 'logger' | 'pollMs'> {
  readonly path: string;
}

/**
 * Peers from a watched file with one `host:port` or `host:port weight=N` per line. Blank lines and text after a `#` are
 * ignored.
 */
export class FileRegistry implements PeerRegistry {
  readonly name = 'file registry';
  readonly #file: WatchedFiles<readonly PeerAddress[]>;

  private constructor(file: WatchedFiles<readonly PeerAddress[]>) {
    this.#file = file;
  }

  /** Throws `CONFIG_INVALID` if the file cannot be read or is invalid. */
  static async open({ path, ...options }: FileRegistryOptions): Promise<FileRegistry> {
    const parse = ([text = '']: readonly string[]): readonly PeerAddress[] => parsePeerList(text, path);
    return new FileRegistry(await WatchedFiles.open({ what: 'peer file', paths: [path], parse, ...options }));
  }

  peers(): readonly PeerAddress[] {
    return this.#file.value;
  }

  onChange(listener: PeersListener): () => void {
    let last = this.peers();
    return this.#file.onChange((peers) => {
      // Ignore changes that only affect comments.
      if (!samePeers(peers, last)) listener(peers);
      last = peers;
    });
  }

  stop(): Promise<void> {
    return this.#file.stop();
  }
}

/**
 * Throws `CONFIG_INVALID` with the line number. Rejects a file that is empty or ends within a line, because the rest
 * may be missing.
 */
function parsePeerList(text: string, path: string): readonly PeerAddress[] {
  const lines = text.split('\n');
  if (lines.pop() !== '') {
    throw new GrapevineError(
      'CONFIG_INVALID',
      `${path}: expected a line break at the end; the file may be incomplete.`,
    );
  }
  const peers = lines.flatMap((line, index) => {
    const entry = line.replace(/#.*$/, '').trim();
    return entry === '' ? [] : [parseEntry(entry, `${path}:${index + 1}`)];
  });
  if (peers.length === 0) throw new GrapevineError('CONFIG_INVALID', `${path}: found no peers, expected at least one.`);
  return distinctPeers(peers, path);
}

function parseEntry(entry: string, source: string): PeerAddress {
  const [address = '', ...rest] = entry.split(/\s+/);
  const weight = Number(/^weight=(\d+)$/.exec(rest.join(' '))?.[1]);
  if (weight <= maxWeight) return { ...parsePeerAddress(address, source), weight };
  if (!rest[0]?.startsWith('weight')) return parsePeerAddress(entry, source);
  throw new GrapevineError('CONFIG_INVALID', `${source}: expected weight=0 to weight=${maxWeight} after the address.`);
}
