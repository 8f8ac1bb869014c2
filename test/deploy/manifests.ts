import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Deployment, StatefulSet } from 'kubernetes-types/apps/v1.d.ts';
import type { Container } from 'kubernetes-types/core/v1.d.ts';
import { parse, parseAllDocuments } from 'yaml';
import { root } from '../../tools/runner/test-files.ts';

const directory = join(root, 'deploy/kubernetes');

/** The part that all resources have. */
export interface Resource {
  readonly apiVersion: string;
  readonly kind: string;
}

const optional = ['webhooks.yaml', 'bridge.yaml'];

/** Returns the resources that `deploy/kubernetes/kustomization.yaml` lists, and the optional ones. */
export function readResources(): readonly Resource[] {
  const { resources }: { resources: string[] } = parse(readFileSync(join(directory, 'kustomization.yaml'), 'utf8'));
  return [...resources, ...optional].flatMap((file) =>
    parseAllDocuments(readFileSync(join(directory, file), 'utf8')).map((document): Resource => document.toJS()),
  );
}

export interface ServiceContainer extends Container {
  /** Files of the secret that it mounts beside `grapevine.yaml`. */
  readonly files: readonly string[];
  /** Paths that its probes request. */
  readonly probes: readonly string[];
}

/** Returns the container of each service on Kubernetes, nodes first. */
export function readContainers(): readonly ServiceContainer[] {
  return readResources()
    .filter((one): one is Resource & (StatefulSet | Deployment) => /^(StatefulSet|Deployment)$/.test(one.kind))
    .flatMap(({ spec }) => {
      const { containers = [], volumes = [] } = spec?.template.spec ?? {};
      const sources = volumes.flatMap(({ projected }) => projected?.sources ?? []);
      const files = sources.flatMap(({ secret }) => secret?.items?.map(({ path }) => path) ?? []);
      return containers.map((container) => {
        const { startupProbe, readinessProbe, livenessProbe } = container;
        const probes = [startupProbe, readinessProbe, livenessProbe].flatMap((probe) => probe?.httpGet?.path ?? []);
        return { ...container, files, probes };
      });
    });
}

/** Returns the variables that the Dockerfile sets for Grapevine. */
export function readImageVariables(): Record<string, string> {
  const text = readFileSync(join(root, 'Dockerfile'), 'utf8');
  return Object.fromEntries([...text.matchAll(/\b(GRAPEVINE_\w+)=(\S+)/g)].map(([, name, value]) => [name, value]));
}
