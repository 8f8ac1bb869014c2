/** Fingerprints of what files and settings mean, however they are written. */
import { hash, pbkdf2 } from 'node:crypto';
import { promisify } from 'node:util';
import { LRUCache } from 'lru-cache';

/**
 * A fingerprint is too short to confirm a guess of a secret, because one in 65,536 wrong guesses has the same
 * fingerprint. In return, one in 65,536 differences goes unnoticed.
 */
const fingerprintBytes = 2;
/** The iterations of PBKDF2 make it expensive even to narrow guesses down. */
const iterations = 50_000;
/** A key file has at most this many passphrases. */
const maxSeparateLines = 8;
/** By the hash of the content. The limit allows for a gateway with the keys of hundreds of cells. */
const known = new LRUCache<string, Promise<string>>({ max: 1_024 });

/** Ignores the layout, the comments of PEM files, and any order except for which passphrase comes first. */
export function fingerprintsOfFile(text: string): Promise<string[]> {
  return Promise.all(partsOf(text).map(fingerprint));
}

/** Ignores the order of members and of lists of names. The order of rules counts, because the first match applies. */
export function fingerprintOfSetting(value: unknown): Promise<string> {
  return fingerprint(canonical(value, (list) => list.every((item) => typeof item !== 'object')));
}

function partsOf(text: string): string[] {
  const blocks = text.match(/(?<=^-----BEGIN [A-Z\d ]+-----)[^-]+/gm)?.map((block) => block.replace(/\s/g, ''));
  if (blocks !== undefined) return [[...new Set(blocks)].sort().join()];
  const json = jsonIn(text);
  if (typeof json === 'object') return [canonical(json, () => true)];
  const [first = '', ...others] = text.split('\n').flatMap((line) => line.trim() || []);
  const lines = [first, ...others.sort()];
  return lines.length <= maxSeparateLines ? lines : [lines.sort().join('\n')];
}

function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function canonical(value: unknown, isSet: (list: readonly unknown[]) => boolean): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value ?? null);
  if (Array.isArray(value)) {
    const items = value.map((item) => canonical(item, isSet));
    return `[${isSet(value) ? [...new Set(items)].sort() : items}]`;
  }
  const members = Object.entries(value).map(([name, member]) => `${JSON.stringify(name)}:${canonical(member, isSet)}`);
  return `{${members.sort()}}`;
}

function fingerprint(content: string): Promise<string> {
  const digest = hash('sha256', content);
  const found = known.get(digest) ?? derive(digest);
  known.set(digest, found);
  return found;
}

async function derive(digest: string): Promise<string> {
  const bytes = await promisify(pbkdf2)(digest, 'grapevine fingerprint', iterations, fingerprintBytes, 'sha256');
  return bytes.toString('hex');
}
