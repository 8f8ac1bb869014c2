import assert from 'node:assert/strict';
import { cp, mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { parseAllDocuments } from 'yaml';
import { root } from '../../../../tools/runner/test-files.ts';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import { NodeApi } from '../../node-api.ts';
import { commandsOf, type Title } from '../several-machines/manual.ts';
import { Operator } from '../several-machines/operator.ts';
import { grapevineImage } from './images.ts';
import { deadlineMs, type Kubernetes } from './kubernetes.ts';

/** The pods request more CPUs than a small machine has. Their shares of the CPU time stay the same. */
const requestDivisor = 10;

/** Grapevine on Kubernetes, and the operator's terminal in a directory that looks like a checkout. */
export class Installation extends Operator {
  readonly kubernetes: Kubernetes;

  static async open(directory: string, kubernetes: Kubernetes): Promise<Installation> {
    const desk = join(directory, 'desk');
    await mkdir(desk);
    await symlink(join(root, 'bin'), join(desk, 'bin'));
    return new Installation(desk, kubernetes);
  }

  private constructor(desk: string, kubernetes: Kubernetes) {
    super(desk, deadlineMs, kubernetes.environment);
    this.kubernetes = kubernetes;
  }

  follow(title: Title): Promise<string> {
    return this.run(commandsOf(title));
  }

  /** Copies the manifests of a checkout, and names the image with this tag in them. */
  async takeManifests(checkout: string, tag: string): Promise<void> {
    const directory = join(this.desk, 'deploy/kubernetes');
    await rm(directory, { recursive: true, force: true });
    await cp(join(checkout, 'deploy/kubernetes'), directory, { recursive: true });
    for (const file of await readdir(directory)) {
      const text = await readFile(join(directory, file), 'utf8');
      await writeFile(
        join(directory, file),
        text.replace(/(?<=cpu: )\d+(?=m)/g, (request) => `${Number(request) / requestDivisor}`),
      );
    }
    await this.edit('kustomization.yaml', ['images', 0], { name: 'grapevine', newName: grapevineImage, newTag: tag });
  }

  /** Sets a value in the last document of a manifest, which is its StatefulSet or Deployment if it has one. */
  async edit(file: string, keys: readonly (string | number)[], value: unknown): Promise<void> {
    const path = join(this.desk, 'deploy/kubernetes', file);
    // Kubernetes reads YAML 1.1, in which a mode such as 0440 is octal.
    const documents = parseAllDocuments(await readFile(path, 'utf8'), { version: '1.1' });
    (documents.at(-1) ?? assert.fail(`${file} is empty`)).setIn(keys, value);
    await writeFile(path, documents.join(''));
  }

  /** The address of the service `gateway`, which stands for an Ingress. */
  async gatewayUrl(): Promise<string> {
    return `http://${await this.kubernetes.get('service/gateway', '.spec.clusterIP')}:8080`;
  }

  /** Returns the nodes' APIs, for callers with the present content of `cluster.key`. */
  async nodes(): Promise<NodeApi[]> {
    const key = readIdentityKey(join(this.desk, 'deployment/secrets/cluster.key'), 'node-identity');
    const signer = new IdentitySigner(key, 'node', systemClock);
    const count = Number(await this.kubernetes.get('statefulset/node', '.spec.replicas'));
    const nodeAt = async (name: string) =>
      new NodeApi(name, `http://${await this.kubernetes.get(`pod/${name}`, '.status.podIP')}:7101`, signer);
    return Promise.all(Array.from({ length: count }, (_, number) => nodeAt(`node-${number}`)));
  }
}
