/** `node bin/package/build-checkout.ts DIRECTORY` builds the bundles that `checkout-programs.ts` describes. */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { bundle } from './bundle.ts';
import { programEntries } from './program-entries.ts';

/**
 * A cluster that still runs from older bundles may load another part of them, or start a service again. In
 * milliseconds.
 */
const keptMs = 24 * 3_600_000;
/** Latest bundles that are kept however old they are, 25 MB each. */
const keptCount = 8;

const [directory = ''] = process.argv.slice(2);
const cache = dirname(directory);
mkdirSync(cache, { recursive: true });
const older = readdirSync(cache)
  .map((name) => ({ path: join(cache, name), mtimeMs: statSync(join(cache, name)).mtimeMs }))
  .sort((a, b) => b.mtimeMs - a.mtimeMs)
  .slice(keptCount);
for (const { path, mtimeMs } of older) {
  if (mtimeMs < Date.now() - keptMs) rmSync(path, { recursive: true, force: true });
}
// Renamed once it is complete, because several clusters may start at the same time.
const unfinished = mkdtempSync(join(cache, 'new-'));
await bundle({
  entries: programEntries,
  dir: unfinished,
  platform: 'node',
  shared: 'shared/[name]-[hash].js',
  define: { GRAPEVINE_PROGRAMS: JSON.stringify(directory) },
  relocate: (code, path) =>
    code
      .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(path)))
      .replaceAll('import.meta.filename', JSON.stringify(path))
      .replaceAll('import.meta.dirname', JSON.stringify(dirname(path))),
});
// Without it, Node would parse each file twice to find out that it is a module.
writeFileSync(join(unfinished, 'package.json'), '{"type": "module"}');
// Readable for all users, like the sources.
chmodSync(unfinished, 0o755);
if (existsSync(directory)) rmSync(unfinished, { recursive: true });
else renameSync(unfinished, directory);
