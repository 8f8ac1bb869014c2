/** The deployments from which a wrong file can come. */
import { appendFile, cp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Hosts } from '../../../../../cli/src/deployment/cells.ts';
import { writeDeployment } from '../../../../../cli/src/deployment/write-deployment.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import type { Site } from '../site.ts';

/** Credentials by their descriptions. */
export interface Credentials {
  readonly valid: Readonly<Record<string, string>>;
  readonly invalid: Readonly<Record<string, string>>;
}

/** Certificates of this age have expired. */
const ageMs = 4 * 365 * 86_400_000;
/** The hosts of the other cluster. Nothing runs on them. */
export const foreignHosts = ['d.example', 'e.example', 'f.example'];

/**
 * Writes the directories `foreign` and `outdated` on the operator's desk, and gives the hosts a new API key and a
 * revocation. Returns credentials that show which files a gateway uses.
 */
export async function writeWrongFolders(site: Site): Promise<Credentials> {
  const output = async (command: string) => (await site.run(command)).trim();
  const apiKey = (directory: string, subject: string) =>
    output(`grapevine api-key --data-dir ${directory} --subject ${subject}`);
  const token = (directory: string) => output(`grapevine token --data-dir ${directory} --subject reader`);
  const write = (directory: string, hosts: Hosts, atMs: number) =>
    writeDeployment({
      directory: join(site.desk, directory),
      hosts,
      clock: new ManualClock(atMs),
      random: systemRandom,
    });

  await write('foreign', { nodes: foreignHosts }, Date.now());
  const revoked = await apiKey('deployment', 'revoked');

  // In the past, the cluster had other keys and certificates, a further host, and a further authority.
  const outdated = join(site.desk, 'outdated');
  await cp(join(site.desk, 'deployment'), outdated, { recursive: true });
  const withdrawn = await apiKey('outdated', 'withdrawn');
  for (const name of ['cluster.key', 'edge.key', 'jwks.json']) await rm(join(outdated, 'secrets', name));
  for (const host of site.hosts) await rm(join(outdated, host, 'tls.pem'));
  await write('outdated', { nodes: ['g.example'], bffs: ['g.example'] }, Date.now() - ageMs);
  const authority = await site.run('cat foreign/secrets/ca.pem');
  for (const host of site.hosts) await appendFile(join(outdated, host, 'ca.pem'), `\n${authority}`);

  const added = await apiKey('deployment', 'added');
  const revocations = { tokens: [], apiKeys: [], subjects: ['revoked'] };
  await writeFile(join(site.desk, 'deployment/secrets/revoked.json'), JSON.stringify(revocations));
  await site.follow('Change options and credentials');
  return {
    valid: { 'a new API key': added },
    invalid: {
      'a revoked API key': revoked,
      'a withdrawn API key': withdrawn,
      'a token of a withdrawn key': await token('outdated'),
      'a token of another cluster': await token('foreign'),
    },
  };
}
