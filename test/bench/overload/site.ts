/** The cluster that is overloaded. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { CertificateAuthority } from '../../fixtures/certificates.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { type DefaultCluster, startDefaultCluster, withoutRateLimits } from '../publish-path/default-cluster.ts';
import type { Target } from './generator.ts';
import { healthPath } from './health-checks.ts';

export interface Site extends AsyncDisposable {
  readonly cluster: DefaultCluster;
  readonly gateway: Omit<Target, 'keepsConnections'>;
  /** The ports of the BFFs and nodes. */
  readonly others: readonly number[];
}

/** Starts the default cluster without rate limits. With `hasTls`, this process trusts its gateway while it runs. */
export async function startSite(hasTls: boolean, settings: Record<string, string> = {}): Promise<Site> {
  await using resources = new AsyncDisposableStack();
  const { path } = resources.use(await temporaryFolder());
  const environment: Record<string, string> = {
    ...withoutRateLimits,
    GRAPEVINE_GATEWAY__HEALTH_PATH: healthPath,
    ...settings,
  };
  if (hasTls) {
    const { certFile, keyFile, caFile } = new CertificateAuthority(path, 'authority').issue('gateway');
    environment['GRAPEVINE_GATEWAY__TLS'] = JSON.stringify({ certFile, keyFile });
    resources.adopt(getCACertificates(), setDefaultCACertificates);
    setDefaultCACertificates([readFileSync(caFile, 'utf8')]);
  }
  const cluster = await startDefaultCluster('grapevine', join(path, 'data'), undefined, environment);
  resources.defer(() => cluster.close());
  const others = cluster.urls.map((url) => Number(new URL(url).port)).filter((port) => port !== cluster.port);
  const running = resources.move();
  return {
    cluster,
    gateway: { port: cluster.port, hasTls },
    others,
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
