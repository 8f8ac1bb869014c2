import type { Command } from 'commander';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { enterFolder } from '../files/enter-folder.ts';
import { compileCacheOf, nodeArgumentsOf } from '../services.ts';
import type { ServiceName } from '../supervisor/plan.ts';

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
  for (const { name, service, description } of services) {
    program
      .command(name)
      .description(description)
      .option(
        '--config <path>',
        'configuration file, or a folder with grapevine.yaml, in which the service then runs; GRAPEVINE_… variables override it',
      )
      .addHelpText(
        'after',
        `\nExamples:\n  grapevine ${name} --config grapevine.yaml\n  grapevine ${name} --config /etc/grapevine\n  GRAPEVINE_LOG__LEVEL=debug grapevine ${name}`,
      )
      .action(({ config }: { config?: string }) => {
        const configArguments = config === undefined ? [] : ['--config', enterFolder(config, context.host)];
        become(context, [
          ...nodeArgumentsOf(context.root, service, context.host.env['NODE_OPTIONS']),
          ...configArguments,
        ]);
      });
  }
}

/**
 * Replaces this process by the service. A single process receives all signals itself, and leaves no child behind when
 * it is killed.
 */
function become({ host, root }: Context, args: readonly string[]): never {
  if (host.execve === undefined) throw new CommandError('services need Linux or macOS.');
  return host.execve(host.execPath, [host.execPath, ...args], {
    NODE_COMPILE_CACHE: compileCacheOf(root),
    ...host.env,
  });
}
