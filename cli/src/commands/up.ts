import { readdir } from 'node:fs/promises';
import { resolve } from 'node:path';
import { replacesBuiltInRoutes } from '@grapevine/shared/config/gateway/all-routes.ts';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { SystemdNotifier } from '@grapevine/shared/run-service/systemd.ts';
import type { Command } from 'commander';
import { addDataDirOption, type DataDirOptions, dataDirOf } from '../calls/target.ts';
import { type Context, stopSignal } from '../context.ts';
import { nodeArgumentsOf, serviceEnvironment } from '../services.ts';
import { childProcesses, defaultStopDeadlineMs } from '../supervisor/child.ts';
import { jsonConsole, textConsole } from '../supervisor/cluster-console.ts';
import { type ClusterObserver, runLocalCluster } from '../supervisor/local-cluster.ts';
import { defaultBasePort, maxNodes, nodeNumbers, type ServiceName } from '../supervisor/plan.ts';
import { defaultStartIdleMs } from '../supervisor/supervisor.ts';
import { wholeNumber } from '../terminal/whole-number.ts';
import { programName } from '../typed-command.ts';

/** With three nodes, the cluster shows how replicas behave. */
const defaultNodes = 3;

const routesNotice =
  'grapevine: gateway.routes replaces the built-in routes of the APIs and the console. To keep them, list your routes under gateway.extraRoutes.\n';

interface UpOptions extends DataDirOptions {
  readonly nodes?: number;
  readonly single?: boolean;
  readonly basePort: number;
  readonly config?: string;
  readonly json?: boolean;
}

export function addUp(program: Command, context: Context): void {
  const command = program
    .command('up')
    .description('Run a complete cluster on this machine until Ctrl-C: nodes, BFFs and the gateway.')
    .option(
      '--nodes <count>',
      `number of nodes (default: ${defaultNodes}; with --single as many as the data directory has, else 1)`,
      wholeNumber(1, maxNodes),
    )
    .option('--single', 'run everything in one process, which takes less memory')
    .option(
      '--base-port <port>',
      "gateway's port; all other ports are relative to it",
      wholeNumber(1, 65_535),
      defaultBasePort,
    )
    .option(
      '--config <file>',
      'configuration file for all processes; this command sets ports, names, directories and seeds itself',
    )
    .option('--json', 'print one JSON object per line; {"event":"ready", …} has the content of cluster.json')
    .addHelpText(
      'after',
      `
Ports, for base port 8080: gateway 8080, its admin listener 9080, bff-web 8081, bff-mobile 8082, bff-service 8083, webhooks 8084 (if there are endpoints), bridge 8085 (if there are routes), node i 7100+i (HTTP) and 7200+i (UDP).
The data directory contains messages, keys, logs and cluster.json. The next start continues with this data.
Examples:
  grapevine up --nodes 5
  grapevine up --single
  grapevine up --base-port 18080 --data-dir /tmp/second`,
    );
  addDataDirOption(command);
  command.action(async (options: UpOptions) => {
    const { host, root, stdout, stderr, servicesHere } = context;
    const isSingle = options.single === true;
    if (isSingle && servicesHere === undefined) throw new Error('--single needs the program cli/src/single-main.ts');
    const configFile = options.config === undefined ? undefined : resolve(host.cwd(), options.config);
    const config = loadConfig({ file: configFile, environment: host.env });
    if (replacesBuiltInRoutes(config.gateway)) stderr.write(routesNotice);
    const createPart = servicesHere?.(configFile) ?? childProcesses(commandOf(context, configFile));
    const console = options.json === true ? jsonConsole(stdout) : textConsole(stdout, programName(host));
    const environment = { ...serviceEnvironment(root), ...host.env };
    const { basePort } = options;
    const dataDir = dataDirOf(context, options);
    const nodes = options.nodes ?? (isSingle ? await countNodes(dataDir) : defaultNodes);
    const deadlines = { stopDeadlineMs: defaultStopDeadlineMs, startIdleMs: defaultStartIdleMs };
    const systemd = new SystemdNotifier(host.env, (reason) => void stderr.write(`grapevine: ${reason}\n`));
    const observer: ClusterObserver = {
      ...console,
      ready: (cluster) => {
        console.ready(cluster);
        systemd.notify('READY=1');
      },
      stopping: () => {
        console.stopping();
        systemd.notify('STOPPING=1');
      },
    };
    using stop = stopSignal(host);
    await runLocalCluster(
      { nodes, basePort, dataDir, config, configFile, createPart, environment, ...deadlines, host },
      observer,
      stop,
    );
  });
}

/** Returns the commands that run each service as a process. */
function commandOf({ host, root }: Context, configFile: string | undefined) {
  return (service: ServiceName): [string, ...string[]] => [
    host.execPath,
    ...nodeArgumentsOf(root, service, host.env['NODE_OPTIONS'], configFile),
  ];
}

/**
 * Returns how many nodes a single process runs: all that the data directory contains, else one. Before the nodes were
 * stopped, a node may have accepted messages that the other nodes have not replicated yet. Without that node, these
 * messages would be missing.
 */
async function countNodes(dataDir: string): Promise<number> {
  const names = await readdir(dataDir).catch(() => []);
  return Math.min(Math.max(1, ...nodeNumbers(names)), maxNodes);
}
