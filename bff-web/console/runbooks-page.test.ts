import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runbooksPage } from './runbooks-page.ts';

test('the page has the anchors of the runbooks, and no Markdown is left', () => {
  const page = runbooksPage(readFileSync(new URL('../../docs/reference/runbooks.md', import.meta.url), 'utf8'), []);
  const linked = Array.from(page.matchAll(/href="#(.*?)"/g), ([, anchor]) => anchor);
  for (const anchor of ['grapevineforked', 'a-response-does-not-verify', ...linked]) {
    assert.ok(page.includes(`<h2 id="${anchor}">`), anchor);
  }
  assert.doesNotMatch(page, /`|\*\*|\]\(|^[#|]/m);
});
