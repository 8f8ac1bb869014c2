/** The programs of the system that the slower tests and the benchmarks start. `npm test` needs none of them. */

export type Purpose = 'long tests' | 'soak tests' | 'benchmarks';

export interface SystemProgram {
  readonly name: string;
  /** What needs it, as a phrase that follows "for". */
  readonly use: string;
  readonly purposes: readonly Purpose[];
  readonly source: DebianPackages | DebianFile | CondaPackage | NpmPackage;
  /** Where the system keeps the program if that is not on PATH, as a glob pattern. */
  readonly elsewhere?: string;
}

export interface DebianPackages {
  readonly kind: 'packages';
  readonly packages: readonly string[];
  /** A file that exists while they are installed. */
  readonly setting?: { readonly path: string; readonly line: string };
}

/** A program of a package that is only unpacked, because installing it would start a server. */
export interface DebianFile {
  readonly kind: 'file';
  readonly package: string;
  readonly path: string;
  /** Packages that are unpacked into the same directory, because installing them would start a server too. */
  readonly companions?: readonly string[];
  /** What the program needs to start. */
  readonly libraries?: DebianPackages;
}

/** A package of conda-forge, for a program that Debian lacks. */
export interface CondaPackage {
  readonly kind: 'conda';
  readonly package: string;
  /** Packages whose programs are installed into the same directory. */
  readonly companions?: readonly string[];
}

/** A package of npm that only long tests need, and that is too large for every checkout. */
export interface NpmPackage {
  readonly kind: 'npm';
  readonly package: string;
  /** What the program needs to work. */
  readonly libraries?: DebianPackages;
}

const debian = (...packages: readonly string[]): DebianPackages => ({ kind: 'packages', packages });
const fileOf = (name: string, path: string): DebianFile => ({ kind: 'file', package: name, path });
const nightly: readonly Purpose[] = ['soak tests'];
const tests: readonly Purpose[] = ['long tests', ...nightly];
const benchmarks: readonly Purpose[] = ['benchmarks'];
const both = [...tests, ...benchmarks];

export const systemPrograms: readonly SystemProgram[] = [
  { name: 'git', use: 'earlier releases', purposes: both, source: debian('git') },
  { name: 'unshare', use: 'small disks', purposes: tests, source: debian('util-linux') },
  { name: 'taskset', use: 'an overloaded core', purposes: benchmarks, source: debian('util-linux') },
  { name: 'ip', use: 'several machines', purposes: tests, source: debian('iproute2') },
  { name: 'script', use: 'completion in a terminal', purposes: tests, source: debian('bsdutils') },
  { name: 'curl', use: 'HTTP/2 and the guides', purposes: tests, source: debian('curl') },
  {
    name: 'chromium',
    use: 'the console and the examples',
    purposes: tests,
    source: debian('chromium', 'fonts-liberation'),
  },
  { name: 'strace', use: 'failing disks', purposes: tests, source: debian('strace') },
  { name: 'systemd-notify', use: 'the units of systemd', purposes: tests, source: debian('systemd') },
  { name: 'redis-server', use: 'shared rates and the bridge', purposes: both, source: debian('redis-server') },
  { name: 'promtool', use: 'the alerts', purposes: tests, source: fileOf('prometheus', 'usr/bin/promtool') },
  {
    name: 'grpc_python_plugin',
    use: 'the guide for services',
    purposes: tests,
    source: debian('protobuf-compiler', 'protobuf-compiler-grpc', 'libprotobuf-dev', 'python3-grpcio'),
  },
  {
    name: 'openapi-generator',
    use: 'a generated client in Python',
    purposes: tests,
    source: {
      kind: 'npm',
      // The last version that contains the generator. Later ones download it from Maven Central.
      package: '@openapitools/openapi-generator-cli@1.0.18-5.0.0-beta2',
      libraries: debian(
        'default-jre-headless',
        'python3-certifi',
        'python3-dateutil',
        'python3-six',
        'python3-urllib3',
      ),
    },
  },
  {
    name: 'nats-server',
    use: 'the bridge and the archive',
    purposes: both,
    source: fileOf('nats-server', 'usr/sbin/nats-server'),
  },
  { name: 'pebble', use: 'automatic certificates', purposes: tests, source: fileOf('pebble', 'usr/bin/pebble') },
  { name: 'nginx', use: 'a reverse proxy and WebDAV', purposes: both, source: fileOf('nginx', 'usr/sbin/nginx') },
  {
    name: 'python3-flask',
    use: 'the rules of routes',
    purposes: tests,
    elsewhere: '/usr/lib/python3/dist-packages/flask/app.py',
    source: debian('python3-flask'),
  },
  {
    name: 'tomcat10-common',
    use: 'the rules of routes',
    purposes: tests,
    elsewhere: '/usr/share/tomcat10/bin/tomcat-juli.jar',
    // Unlike the package tomcat10, these start no server.
    source: debian('libtomcat10-java', 'tomcat10-common'),
  },
  { name: 'javac', use: 'the sites in Tomcat', purposes: tests, source: debian('default-jdk-headless') },
  {
    name: 'initdb',
    use: 'the outbox in PostgreSQL',
    purposes: tests,
    elsewhere: '/usr/lib/postgresql/*/bin/initdb',
    source: {
      ...debian('postgresql'),
      // Otherwise the package would create and start a server.
      setting: { path: '/etc/postgresql-common/createcluster.d/grapevine.conf', line: 'create_main_cluster = false' },
    },
  },
  {
    name: 'pgbouncer',
    use: 'the outbox behind a pooler',
    purposes: tests,
    source: {
      ...fileOf('pgbouncer', 'usr/sbin/pgbouncer'),
      // Their names in Debian 12.
      libraries: debian('libc-ares2', 'libevent-2.1-7', 'libpam0g', 'libssl3', 'libsystemd0'),
    },
  },
  {
    name: 'glewlwyd',
    use: 'sign-in at a real provider',
    purposes: tests,
    source: {
      ...fileOf('glewlwyd', 'usr/bin/glewlwyd'),
      // Their names in Debian 12.
      libraries: debian(
        ...['libcbor0.8', 'libconfig9', 'libhoel1.4', 'libiddawc1.1', 'libldap-2.5-0', 'liboath0'],
        ...['liborcania2.3', 'librhonabwy1.1', 'libulfius2.7', 'libyder2.0'],
      ),
    },
  },
  { name: 'weed', use: 'the archive on S3', purposes: tests, source: { kind: 'conda', package: 'seaweedfs=4.18' } },
  {
    name: 'minio',
    use: 'the archive on S3',
    purposes: tests,
    source: { kind: 'conda', package: 'minio-server=2025.01.20.14.49.07' },
  },
  // The version in Debian 12 cannot serve S3.
  { name: 'rclone', use: 'transparent routes', purposes: tests, source: { kind: 'conda', package: 'rclone=1.73.3' } },
  {
    name: 'oauth2-proxy',
    use: 'forward auth',
    purposes: tests,
    source: { kind: 'conda', package: 'oauth2-proxy=7.15.1' },
  },
  { name: 'k6', use: 'the scripts for load tests', purposes: tests, source: { kind: 'conda', package: 'k6=1.2.3' } },
  {
    name: 'actionlint',
    use: 'the workflow file',
    purposes: tests,
    source: { kind: 'conda', package: 'actionlint' },
  },
  {
    name: 'kube-apiserver',
    use: 'Kubernetes',
    purposes: nightly,
    source: {
      kind: 'conda',
      package: 'kubernetes-server=1.34.3',
      companions: ['kubernetes-client=1.34.3', 'etcd=3.4.16', 'coredns=1.8.4'],
    },
  },
  {
    name: 'containerd',
    use: 'Kubernetes',
    purposes: nightly,
    source: { ...fileOf('containerd', 'usr/bin/containerd'), libraries: debian('runc') },
  },
  {
    name: 'containernetworking-plugins',
    use: 'the network of pods',
    purposes: nightly,
    elsewhere: '/usr/lib/cni/bridge',
    source: debian('containernetworking-plugins'),
  },
  { name: 'iptables', use: 'the services of Kubernetes', purposes: nightly, source: debian('iptables') },
  { name: 'tini', use: 'the image', purposes: nightly, source: debian('tini') },
  {
    name: 'ngx_nchan_module.so',
    use: 'live delivery',
    purposes: benchmarks,
    elsewhere: '/usr/lib/nginx/modules/ngx_nchan_module.so',
    source: fileOf('libnginx-mod-nchan', 'usr/lib/nginx/modules/ngx_nchan_module.so'),
  },
  {
    name: 'rabbitmq-server',
    use: 'jobs with three copies',
    purposes: benchmarks,
    source: {
      ...fileOf('rabbitmq-server', 'usr/lib/rabbitmq/bin/rabbitmq-server'),
      // An installed Erlang listens on the port of its name server, epmd.
      companions: [
        ...['asn1', 'base', 'crypto', 'eldap', 'inets', 'mnesia', 'os-mon', 'parsetools', 'public-key'],
        ...['runtime-tools', 'ssl', 'syntax-tools', 'tools', 'xmerl'],
      ].map((part) => `erlang-${part}`),
      // Their names in Debian 12.
      libraries: debian('libssl3', 'libsystemd0', 'libtinfo6', 'procps'),
    },
  },
  {
    name: 'haproxy',
    use: 'an instance that goes bad',
    purposes: benchmarks,
    source: {
      ...fileOf('haproxy', 'usr/sbin/haproxy'),
      // Their names in Debian 12.
      libraries: debian('liblua5.3-0', 'libopentracing-c-wrapper0', 'libpcre2-8-0', 'libssl3', 'libsystemd0'),
    },
  },
  {
    name: 'traefik',
    use: 'the gateway as a proxy',
    purposes: benchmarks,
    source: { kind: 'conda', package: 'traefik=3.7.1' },
  },
  { name: 'wrk', use: 'load by HTTP/1.1', purposes: benchmarks, source: debian('wrk') },
];
