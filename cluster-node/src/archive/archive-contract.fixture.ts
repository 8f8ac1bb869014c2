import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Archive } from './archive.ts';

/** Tests what every archive promises. `open` may return the same archive again. */
export function archiveContract(name: string, open: () => Archive): void {
  describe(`Archive: ${name}`, () => {
    test('stores, replaces and deletes objects', async () => {
      const archive = open();
      await archive.check();
      const large = new Uint8Array(3_000_000).map((_, i) => i * 7);
      assert.equal(await archive.get('a/1'), undefined);
      await archive.put('a/1', large, undefined);
      const first = await archive.get('a/1');
      assert.ok(first !== undefined);
      assert.deepEqual(first.bytes, large);
      await archive.put('a/1', Uint8Array.of(1, 2), first);
      const second = await archive.get('a/1');
      assert.ok(second !== undefined);
      assert.deepEqual(second.bytes, Uint8Array.of(1, 2));
      assert.equal(await archive.get('a/2'), undefined);
      assert.ok((await archive.names()).includes('a/1'));
      await assert.rejects(archive.delete('a/1', first), { code: 'ARCHIVE_UNAVAILABLE' });
      await archive.delete('a/1', second);
      await archive.purge('a/1');
      assert.equal(await archive.get('a/1'), undefined);
      await archive.put('a/1', Uint8Array.of(3), undefined);
      assert.deepEqual((await archive.get('a/1'))?.bytes, Uint8Array.of(3));
      await archive.close();
    });

    test('does not replace what the caller has not read', async () => {
      const archive = open();
      await archive.put('b', Uint8Array.of(1), undefined);
      const read = await archive.get('b');
      await assert.rejects(archive.put('b', Uint8Array.of(2), undefined), { code: 'ARCHIVE_UNAVAILABLE' });
      await archive.put('b', Uint8Array.of(3), read);
      await assert.rejects(archive.put('b', Uint8Array.of(4), read), { code: 'ARCHIVE_UNAVAILABLE' });
      const written = await Promise.allSettled([5, 6, 7].map((n) => archive.put('c', Uint8Array.of(n), undefined)));
      assert.equal(written.filter(({ status }) => status === 'fulfilled').length, 1);
      await archive.close();
    });

    test('gives an object a new version when it gets earlier bytes again', async () => {
      const archive = open();
      await archive.put('d', Uint8Array.of(1), undefined);
      const read = await archive.get('d');
      await archive.put('d', Uint8Array.of(1), read);
      await assert.rejects(archive.put('d', Uint8Array.of(2), read), { code: 'ARCHIVE_UNAVAILABLE' });
      await archive.close();
    });
  });
}
