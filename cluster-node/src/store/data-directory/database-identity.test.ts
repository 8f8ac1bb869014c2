import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it, mock } from 'node:test';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { retireCopiedOrigin } from '../../replication/own-origin.ts';
import { compactCopy, finishCompaction, replaceDatabase } from '../compaction/replace-database.ts';
import { dataFile } from '../lmdb/lmdb-key-value.ts';
import { databaseDirectory, databaseIdentity } from './database-identity.ts';
import { claimDirectory } from './directory-owner.ts';
import { diskDirectory } from './disk-directory.ts';
import { isCopy, originDatabaseFile, readOriginDatabase } from './origin-database.ts';
import { hasLostVotes, votesFile } from './voter-state.ts';

const { statSync } = fs;
const fileOf = (path) => dataFile(databaseDirectory(path));
const looksCopied = (path) => [
  isCopy(readOriginDatabase(diskDirectory(path)), databaseIdentity(path)),
  hasLostVotes(diskDirectory(path), false),
];

/** Writes to the database until its time of change is later, which takes a tick of the file system's clock. */
function write(path) {
  const changedNs = () => statSync(fileOf(path), { bigint: true }).ctimeNs;
  const before = changedNs();
  return until(() => {
    fs.appendFileSync(fileOf(path), 'x');
    return changedNs() > before;
  });
}

function identityOfRelease(path) {
  const { ino, birthtimeNs } = fs.statSync(fileOf(path), { bigint: true });
  return `${ino} ${birthtimeNs}\n`;
}

for (const [system, birthOf] of [
  ['with statx', ({ birthtimeNs }) => birthtimeNs],
  ['without statx', ({ ctimeNs }) => ctimeNs],
  ['on a file system without times of birth', () => 0n],
]) {
  for (const [writer, identityOf] of [
    ['this release', databaseIdentity],
    ['release 0.4.0', identityOfRelease],
  ]) {
    describe(`${system}, a data directory of ${writer}`, () => {
      let directory: Awaited<ReturnType<typeof temporaryFolder>>;
      let path: string;
      /** The inode that the database has instead of its own. */
      let reusedInode: bigint | undefined;

      beforeEach(async () => {
        reusedInode = undefined;
        mock.method(fs, 'statSync', (name, options) => {
          const stats = statSync(name, options);
          if (!options?.bigint) return stats;
          return { ...stats, ino: reusedInode ?? stats.ino, birthtimeNs: birthOf(stats) };
        });
        syncBuiltinESMExports();
        directory = await temporaryFolder();
        path = join(directory.path, 'node-1');
        fs.mkdirSync(databaseDirectory(path), { recursive: true });
        // In the order of a first start.
        fs.writeFileSync(fileOf(path), '');
        claimDirectory(diskDirectory(path), 'node-1');
        await write(path);
        diskDirectory(path).write(originDatabaseFile, identityOf(path));
        fs.writeFileSync(join(path, votesFile), identityOf(path));
        await write(path);
      });
      afterEach(async () => {
        mock.restoreAll();
        syncBuiltinESMExports();
        await directory[Symbol.asyncDispose]();
      });

      it('is no copy after writes, a restart and a move', () => {
        claimDirectory(diskDirectory(path), 'node-1');
        fs.renameSync(path, `${path}-moved`);
        assert.deepEqual(looksCopied(`${path}-moved`), [false, false]);
      });

      it('is no copy after a compaction', async () => {
        fs.copyFileSync(fileOf(path), compactCopy(path));
        await replaceDatabase(path);
        await finishCompaction(path);
        assert.deepEqual(looksCopied(path), [false, false]);
      });

      it('is a copy after it was copied, also with its times and to the same inode', async () => {
        // Release 0.4.0 recorded only the inode there, so this release has to have started once.
        if (identityOf(path).endsWith(' 0\n')) {
          retireCopiedOrigin({
            directory: diskDirectory(path),
            random: systemRandom,
            logger: createLogger({ name: 'test', level: 'silent' }),
          });
          hasLostVotes(diskDirectory(path), false);
          await write(path);
        }
        reusedInode = statSync(fileOf(path), { bigint: true }).ino;
        fs.cpSync(path, `${path}-copy`, { recursive: true, preserveTimestamps: true });
        assert.deepEqual(looksCopied(`${path}-copy`), [true, true]);
      });

      it('is a copy after its database was replaced', () => {
        fs.copyFileSync(fileOf(path), `${fileOf(path)}.backup`);
        fs.renameSync(`${fileOf(path)}.backup`, fileOf(path));
        assert.deepEqual(looksCopied(path), [true, true]);
      });
    });
  }
}
