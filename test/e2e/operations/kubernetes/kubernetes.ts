import { execFile, spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { globSync, mkdirSync, openSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { stringify } from 'yaml';
import { findOnPath, thisWorkplace } from '../../../../tools/programs/missing-programs.ts';
import { until } from '../../../fixtures/until.ts';
import { sandboxImage } from './images.ts';
import { network, prepareMachine } from './machine.ts';

/** Milliseconds for one block of commands, or one wait. Several times what the longest takes on a busy machine. */
export const deadlineMs = 900_000;
/** How often the kubelet updates the files of secrets: four times as often as by default. */
export const secretSyncSeconds = 15;
/** For three nodes, a replaced disk and an added node. */
const volumeCount = 5;
/** Kubernetes creates this directory. By default it lies in /usr, where it would outlast the namespace. */
const volumePluginDir = '/var/lib/volume-plugins';
/** Of the log of a program that has ended. */
const shownLines = 20;

/** A real Kubernetes of one machine, without network policies. Its processes end with their namespace. */
export class Kubernetes {
  /** What `kubectl` needs. */
  readonly environment: Readonly<Record<string, string>>;
  readonly #directory: string;
  readonly #kubeconfig: string;

  /** Keeps configurations, logs and volumes in `directory`, and loads the images that lie there. */
  static async start(directory: string, cgroup: string): Promise<Kubernetes> {
    prepareMachine();
    const kubernetes = new Kubernetes(directory);
    await Promise.all([kubernetes.#startControlPlane(), kubernetes.#startContainerd()]);
    kubernetes.#startKubelet(cgroup);
    kubernetes.#startServiceNetwork();
    await kubernetes.#addVolumes();
    await kubernetes.kubectl('wait', 'node/machine', '--for=create', '--timeout', `${deadlineMs}ms`);
    await kubernetes.kubectl('wait', 'node/machine', '--for=condition=Ready', '--timeout', `${deadlineMs}ms`);
    return kubernetes;
  }

  private constructor(directory: string) {
    this.#directory = directory;
    this.#kubeconfig = join(directory, 'kubeconfig');
    // The other programs lie beside these two.
    const programs = ['kube-apiserver', 'containerd'];
    const directories = programs.map((name) => dirname(realpathSync(findOnPath(name, thisWorkplace) ?? name)));
    this.environment = {
      PATH: [...directories, thisWorkplace.path].join(delimiter),
      KUBECONFIG: this.#kubeconfig,
      KUBECACHEDIR: join(directory, 'kubectl-cache'),
    };
  }

  /** Returns the output. Names without a namespace are those of Grapevine. */
  kubectl(...args: readonly string[]): Promise<string> {
    return this.#run('kubectl', ['--namespace', 'grapevine', ...args]);
  }

  /** Returns a field of a resource, by its JSONPath. */
  get(resource: string, path: string): Promise<string> {
    return this.kubectl('get', resource, '--output', `jsonpath={${path}}`);
  }

  /** Ends the container of a pod without warning. */
  async kill(pod: string): Promise<void> {
    const url = await this.get(`pod/${pod}`, '.status.containerStatuses[0].containerID');
    await this.#ctr('tasks', 'kill', '--all', '--signal', 'SIGKILL', url.replace('containerd://', ''));
  }

  async #startControlPlane(): Promise<void> {
    const token = randomUUID();
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const key = this.#write('accounts.key', privateKey.export({ type: 'sec1', format: 'pem' }));
    const server = `https://${network.machine}:6443`;
    const kubeconfig = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster: { server, 'insecure-skip-tls-verify': true } }],
      users: [{ name: 'admin', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
      'current-context': 'test',
    };
    this.#write('kubeconfig', stringify(kubeconfig));
    this.#daemon('etcd', { 'data-dir': '/var/lib/etcd' });
    this.#daemon('kube-apiserver', {
      'etcd-servers': 'http://127.0.0.1:2379',
      'advertise-address': network.machine,
      'token-auth-file': this.#write('tokens.csv', `${token},admin,admin,system:masters\n`),
      'service-cluster-ip-range': network.services,
      'service-account-issuer': server,
      'service-account-key-file': key,
      'service-account-signing-key-file': key,
      'kubelet-preferred-address-types': 'InternalIP',
    });
    await until('the API server is ready', () => this.kubectl('get', '--raw', '/readyz'), deadlineMs);
    const common = { kubeconfig: this.#kubeconfig, 'leader-elect': false, 'secure-port': 0 };
    this.#daemon('kube-scheduler', common);
    this.#daemon('kube-controller-manager', {
      ...common,
      // A busy machine must not count as lost.
      'node-monitor-grace-period': `${deadlineMs}ms`,
      'flex-volume-plugin-dir': volumePluginDir,
    });
  }

  async #startContainerd(): Promise<void> {
    const bridge = { type: 'bridge', bridge: network.bridge, isDefaultGateway: true, hairpinMode: true };
    const plugins = [{ ...bridge, ipam: { type: 'host-local', subnet: network.pods } }];
    this.#write('pods.conflist', JSON.stringify({ cniVersion: '1.0.0', name: 'pods', plugins }));
    const config = `
      version = 2
      # This plugin would create a directory in /opt.
      disabled_plugins = ['io.containerd.internal.v1.opt']
      [plugins.'io.containerd.grpc.v1.cri']
      sandbox_image = '${sandboxImage}'
      restrict_oom_score_adj = true
      cni = {bin_dir = '/usr/lib/cni', conf_dir = '${this.#directory}'}
    `;
    this.#daemon('containerd', { config: this.#write('containerd.toml', config) });
    await until('containerd responds', () => this.#ctr('version'), deadlineMs);
    for (const archive of globSync(join(this.#directory, '*.tar'))) await this.#ctr('images', 'import', archive);
  }

  #startKubelet(cgroup: string): void {
    const config = {
      apiVersion: 'kubelet.config.k8s.io/v1beta1',
      kind: 'KubeletConfiguration',
      authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
      authorization: { mode: 'AlwaysAllow' },
      cgroupRoot: cgroup,
      clusterDNS: [network.machine],
      clusterDomain: 'cluster.local',
      resolvConf: '',
      syncFrequency: `${secretSyncSeconds}s`,
      volumePluginDir,
      // The rest of the machine is not the kubelet's business.
      failSwapOn: false,
      oomScoreAdj: 0,
      evictionHard: { 'nodefs.available': '0%' },
      imageGCHighThresholdPercent: 100,
    };
    this.#daemon('kubelet', {
      config: this.#write('kubelet.yaml', stringify(config)),
      kubeconfig: this.#kubeconfig,
      'node-ip': network.machine,
    });
  }

  #startServiceNetwork(): void {
    this.#daemon('kube-proxy', {
      kubeconfig: this.#kubeconfig,
      'cluster-cidr': network.pods,
      // Any other number would resize a table that all namespaces share.
      'conntrack-max-per-core': 0,
      'oom-score-adj': 0,
    });
    // Records may be 30 s old, as with kubeadm.
    const corefile = `.:53 {
      bind ${network.machine}
      kubernetes cluster.local {
        kubeconfig ${this.#kubeconfig} test
        ttl 30
      }
      cache 30
    }`;
    this.#daemon('coredns', { conf: this.#write('Corefile', corefile) });
  }

  async #addVolumes(): Promise<void> {
    const anyMachine = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] };
    const items = Array.from({ length: volumeCount }, (_, number) => {
      const name = `disk-${number}`;
      const path = join(this.#directory, name);
      mkdirSync(path);
      const spec = {
        capacity: { storage: '1Ti' },
        accessModes: ['ReadWriteOnce'],
        local: { path },
        nodeAffinity: { required: { nodeSelectorTerms: [anyMachine] } },
      };
      return { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec };
    });
    const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
    await this.kubectl('create', '--filename', this.#write('volumes.json', list));
  }

  #ctr(...args: readonly string[]): Promise<string> {
    return this.#run('ctr', ['--namespace', 'k8s.io', ...args]);
  }

  async #run(program: string, args: readonly string[]): Promise<string> {
    const { stdout } = await promisify(execFile)(program, args, { env: this.environment, timeout: deadlineMs });
    return stdout;
  }

  /** Starts a program in a session of its own, so that it gets its share of the CPU time. */
  #daemon(program: string, flags: Readonly<Record<string, string | number | boolean>>): void {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const logFile = join(this.#directory, `${program}.log`);
    const output = openSync(logFile, 'w');
    spawn(program, args, { env: this.environment, detached: true, stdio: ['ignore', output, output] }).on(
      'exit',
      () => {
        const lastLines = readFileSync(logFile, 'utf8').split('\n').slice(-shownLines);
        throw new Error(`${program} has ended:\n${lastLines.join('\n')}`);
      },
    );
  }

  /** Returns the path. */
  #write(name: string, content: string | Buffer): string {
    const path = join(this.#directory, name);
    writeFileSync(path, content);
    return path;
  }
}
