import { dirname, resolve } from 'node:path';
import { replaceProcess } from '@grapevine/shared/process/replace-process.js';
import type { Command } from 'commander';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { enterDirectory } from '../files/enter-directory.ts';
import { nodeArgumentsOf, type ProgramName, serviceEnvironment } from '../services.ts';
import type { ServiceName } from '../supervisor/plan.ts';
import { addGatewayFlags, type GatewayFlags, gatewayVariables } from './gateway-flags.ts';

const services: readonly { readonly name: string; readonly service: ServiceName; readonly description: string }[] = [
  { name: 'node', service: 'cluster-node', description: 'Run one cluster node in the foreground.' },
  { name: 'gateway', service: 'gateway', description: 'Run the gateway in the foreground.' },
  { name: 'bff-web', service: 'bff-web', description: 'Run the web BFF (GraphQL) in the foreground.' },
  { name: 'bff-mobile', service: 'bff-mobile', description: 'Run the mobile BFF (REST) in the foreground.' },
  { name: 'bff-service', service: 'bff-service', description: 'Run the BFF for services (gRPC) in the foreground.' },
  { name: 'webhooks', service: 'webhooks', description: 'Send messages to webhook endpoints.' },
  {
    name: 'bridge',
    service: 'bridge',
    description: 'Copy messages to and from NATS and Redis, from a PostgreSQL outbox, or between topics.',
  },
];

export function addServices(program: Command, context: Context): void {
  program
    .command('serve')
    .description('Run all services of this host in one process: those that have a section in its configuration.')
    .option(
      '--config <path>',
      'directory with grapevine.yaml, or a file; paths in it are relative to its directory',
      '.',
    )
    .addHelpText('after', '\nExample:\n  grapevine serve --config /etc/grapevine')
    .action(({ config }: { config: string }) => {
      const file = resolve(context.host.cwd(), enterDirectory(config, context.host));
      enterDirectory(dirname(file), context.host);
      become(context, 'serve', file);
    });
  for (const { name, service, description } of services) {
    const command = program
      .command(name)
      .description(description)
      .option(
        '--config <path>',
        'configuration file, or a directory with grapevine.yaml, in which the service then runs; GRAPEVINE_… variables override it',
      )
      .addHelpText(
        'after',
        `\nExamples:\n  grapevine ${name} --config grapevine.yaml\n  grapevine ${name} --config /etc/grapevine\n  GRAPEVINE_LOG__LEVEL=debug grapevine ${name}`,
      )
      .action(({ config, ...flags }: { config?: string } & GatewayFlags) => {
        Object.assign(context.host.env, gatewayVariables(flags));
        become(context, service, config === undefined ? undefined : enterDirectory(config, context.host));
      });
    if (service === 'gateway') addGatewayFlags(command);
  }
}

/**
 * Replaces this process by the service. A single process receives all signals itself, and leaves no child behind when
 * it is killed.
 */
function become({ host, root }: Context, program: ProgramName, file: string | undefined): never {
  const args = nodeArgumentsOf(root, program, host.env['NODE_OPTIONS'], file);
  replaceProcess(host, host.execPath, args, { ...serviceEnvironment(root), ...host.env });
  throw new CommandError('services need Linux or macOS.');
}
