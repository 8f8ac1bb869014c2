/** Starts nodes of Debian's RabbitMQ. They and Erlang's name server listen on free ports of 127.0.0.1. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { root } from '../../../tools/runner/test-files.ts';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { until } from '../../fixtures/until.ts';
import { processTree } from '../process-cost.ts';

/** Where `npm run install:programs` unpacks RabbitMQ and Erlang, unless their packages are installed. */
const unpacked = join(root, 'node_modules/.programs/rabbitmq-server');
const prefix = existsSync(unpacked) ? unpacked : '/';
const startMs = 120_000;

export interface RabbitNodes<Connection> {
  readonly pids: readonly number[];
  /** One for each node. */
  readonly connections: readonly Connection[];
  /** Returns how many nodes have a copy of a quorum queue. */
  copies(): number;
}

/** The nodes form one cluster, keep their files in `folder`, and stop with `resources`. */
export async function startRabbitNodes<Connection>(
  directory: string,
  count: number,
  resources: AsyncDisposableStack,
  connect: (url: string) => Promise<Connection>,
): Promise<RabbitNodes<Connection>> {
  mkdirSync(directory);
  const environment = await startErlang(directory, resources);
  const pluginsFile = join(directory, 'plugins');
  writeFileSync(pluginsFile, '[].');
  const pids: number[] = [];
  const connections: Connection[] = [];
  // One after the other, because nodes that start together may each form a cluster of their own.
  for (let index = 0; index < count; index++) {
    const port = await lastingPort();
    const configFile = join(directory, `${index}.conf`);
    const config = [
      `listeners.tcp.default = 127.0.0.1:${port}`,
      'cluster_formation.peer_discovery_backend = classic_config',
      `cluster_formation.classic_config.nodes.1 = ${nameOf(0)}`,
    ];
    writeFileSync(configFile, `${config.join('\n')}\n`);
    const env = {
      ...environment,
      RABBITMQ_NODENAME: nameOf(index),
      RABBITMQ_DIST_PORT: String(await lastingPort()),
      RABBITMQ_CONFIG_FILE: configFile,
      RABBITMQ_ENABLED_PLUGINS_FILE: pluginsFile,
      RABBITMQ_MNESIA_BASE: directory,
      RABBITMQ_LOG_BASE: directory,
    };
    const node = spawn(join(prefix, 'usr/lib/rabbitmq/bin/rabbitmq-server'), { env, stdio: 'ignore' });
    const pid = await running(node, resources);
    connections.push(await until('RabbitMQ accepts connections', () => connect(`amqp://127.0.0.1:${port}`), startMs));
    pids.push(...processTree(pid));
  }
  return { pids, connections, copies: () => globSync('*/quorum/*/*/config', { cwd: directory }).length };
}

function nameOf(index: number): string {
  return `rabbit-${index}@localhost`;
}

/** Starts the name server, and returns the environment in which nodes find it and Erlang. */
async function startErlang(directory: string, resources: AsyncDisposableStack): Promise<Record<string, string>> {
  const erlang = join(prefix, 'usr/lib/erlang');
  const [programs] = globSync(join(erlang, 'erts-*/bin'));
  if (programs === undefined) throw new Error(`Expected Erlang in ${erlang}. Run: npm run install:programs -- --bench`);
  // Debian's script of this name only works in /usr/lib.
  writeFileSync(join(directory, 'erl'), '#!/bin/sh\nexec "$BINDIR/erlexec" "$@"\n', { mode: 0o755 });
  const env = {
    PATH: [directory, process.env['PATH']].join(delimiter),
    HOME: directory,
    ROOTDIR: erlang,
    BINDIR: programs,
    EMU: 'beam',
    PROGNAME: 'erl',
    ERL_EPMD_ADDRESS: '127.0.0.1',
    ERL_EPMD_PORT: String(await lastingPort()),
    ERL_AFLAGS: '-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}',
  };
  await running(spawn(join(programs, 'epmd'), { env, stdio: 'ignore' }), resources);
  return env;
}

/** Returns the id of a process that has started. It is killed with `resources`. */
async function running(child: ChildProcess, resources: AsyncDisposableStack): Promise<number> {
  await once(child, 'spawn');
  const pid = child.pid ?? Number.NaN;
  resources.defer(async () => {
    if (child.exitCode !== null || child.signalCode !== null) return;
    // A node is a script and its child, Erlang, whose own children end with it.
    for (const one of processTree(pid).slice(0, 2)) process.kill(one, 'SIGKILL');
    await once(child, 'exit');
  });
  return pid;
}
