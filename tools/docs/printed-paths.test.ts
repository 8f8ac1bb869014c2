/** The paths that released messages, alert rules and dashboards print keep leading to their subjects. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { root } from '../runner/test-files.ts';
import { anchorOf } from '../tidy/links.ts';

const keptPages = ['docs/reference/limits.md', 'docs/reference/metrics.md', 'docs/reference/runbooks.md'];
/** Each of these is a note with a link to the new place. */
const movedPages = [
  // Printed by 0.1.0 to 0.4.0.
  'docs/archive.md',
  'docs/metrics.md',
  'docs/operations.md',
  'docs/recovery.md',
  'docs/postgres-outbox.md',
  'docs/runbooks.md',
  // Printed by 0.5.0 to 0.7.0.
  'docs/operate/forks.md',
  'docs/operate/keys.md',
  'docs/operate/move-archive.md',
  'docs/operate/several-machines.md',
  'docs/connect/postgres-outbox.md',
  'docs/connect/running-an-outbox.md',
];
const runbookAnchors = `
  a-host-does-not-reach-another a-process-does-not-respond a-response-does-not-verify a-voter-is-missing
  a-voter-is-unfit grapevinearchivebacklog grapevinearchiveobjectbroken grapevinearchiveunavailable
  grapevinearrivalslow grapevinebffdown grapevinebreakeropen grapevinebridgedelayed grapevinebridgefailing
  grapevinecatchupsbreak grapevinecertificateexpires grapevinecertificateorderfails grapevineclocksdiffer
  grapevineclockwrong grapevinecomparisonunfinished grapevineconfigrefused grapevinecredentialsstale
  grapevinedatadamaged grapevinedatagramsdropped grapevinedeadletters grapevinediskfilling grapevinediskfull
  grapevinediskslow grapevineerrors grapevinefilerejected grapevineforked grapevinegatewaydown grapevinegraphqlerrors
  grapevinejobsfail grapevinejobswait grapevinememberdead grapevinemessagesdiffer grapevinenameconflict
  grapevinenodebehind grapevinenodedown grapevinepruningheldup grapevinequarantine grapevinequeuesstopped
  grapevineratelimiting grapevineratesnotshared grapevinerevocationsstale grapevinerulesdiffer
  grapevineserversdistrust grapevineshedding grapevineslow grapevinestorenotwritable grapevineupstreamunavailable
  grapevinewebhooksfailing hosts-differ runbooks
`;

const read = (path: string): string => readFileSync(join(root, path), 'utf8');

test('pages that kept their paths exist', () => {
  for (const page of keptPages) assert.ok(existsSync(join(root, page)), page);
});

test('the path of a moved page has a link to a page of the manual', () => {
  for (const page of movedPages) {
    const [, link] = /^# Moved\n.*\]\((.*?\.md)/s.exec(read(page)) ?? assert.fail(`${page} has no link`);
    const target = join(dirname(page), link);
    assert.ok(read('docs/README.md').includes(`(${target.replace('docs/', '')})`), `${page} leads to ${target}`);
  }
});

test('the runbooks have every anchor that a release prints', () => {
  const anchors = Array.from(read('docs/reference/runbooks.md').matchAll(/^#+ (.*)$/gm), ([, title]) =>
    anchorOf(title),
  );
  for (const anchor of runbookAnchors.trim().split(/\s+/)) assert.ok(anchors.includes(anchor), anchor);
});
