import { type Command, Option } from 'commander';
import { addDataDirOption } from '../calls/target.ts';
import type { Context } from '../context.ts';
import type { SetExitCode } from '../exit-codes.ts';
import { faultKinds, highest, type LoadFlags, readOptions } from '../load/options.ts';
import { scenarioNames } from '../load/scenarios.ts';

export function addLoad(program: Command, context: Context, setExitCode: SetExitCode): void {
  const command = program
    .command('load')
    .description('Put load on a cluster, check that nothing was lost, and write a report.')
    .option('--scenario <name>', `the requests to send: ${scenarioNames.join(', ')} (default: mixed)`)
    .option('--profile <file>', 'YAML or JSON with your own mix of requests, bodies, topics and queue')
    .option(
      '--rate <count>',
      `requests per second, 1 to ${highest.rate}, sent on schedule however slow the responses are (default: 200; soak and --ramp: 50; live: 20)`,
    )
    .option(
      '--connections <count>',
      `instead of --rate: clients, 1 to ${highest.connections}, that each send the next request after a response; finds the maximum rate`,
    )
    .option(
      '--ramp [highest]',
      'raise the rate in steps, at most to this one, until --max-p99 or --max-error-rate is missed; finds the capacity',
    )
    .option(
      '--subscribers <count>',
      `for the scenario live: WebSockets, 1 to ${highest.subscribers}, that each follow a topic (default: 1000)`,
    )
    .option('--users <count>', `send as this many end users, 1 to ${highest.users}; for a cluster on this machine`)
    .option('--user-tokens <file>', 'send as the end users whose tokens this file has, one per line; for --target')
    .option(
      '--duration <time>',
      'of the load, or of each step of --ramp, such as 90s, 10m or 8h; up to 24h (default: 30s; soak: 10m; --ramp: 10s)',
    )
    .option(
      '--chaos <faults>',
      `${faultKinds.join(', ')}, separated by commas: kills nodes, pauses them, drops datagrams between them`,
    )
    .option('--no-push', 'the nodes do not push, so every message travels by a pull')
    .option(
      '--target <url>',
      'gateway (default: the local cluster; without one, and with --chaos or --no-push, a temporary cluster)',
    )
    // An alias of `--target`, because all other commands call this option `--url`.
    .addOption(new Option('--url <url>').hideHelp().conflicts('target'))
    .option(
      '--token <token>',
      'bearer token for --target that may read and publish; roots are compared if it has cluster:read (default: $GRAPEVINE_TOKEN)',
    )
    .option('--max-p99 <ms>', 'highest allowed 99th percentile of latencies, in milliseconds')
    .option('--max-error-rate <share>', 'share of requests that may fail, 0 to 1 (default: 0.01)')
    .option('--out <directory>', 'directory for load-report.html and load-report.json (default: the current one)')
    .addHelpText(
      'after',
      `
Exit codes: 0 passed · 1 a threshold was missed, or a check failed or could not run · 2 the load could not start · 130 after Ctrl-C; the report covers the time until then
Examples:
  grapevine load --chaos kill,stop,drop --duration 60s
  grapevine load --ramp --max-p99 100
  grapevine load --users 500 --profile shop.yaml
  grapevine load --scenario jobs --target https://edge.example.org --token "$TOKEN"`,
    );
  addDataDirOption(command);
  command.action(async (flags: LoadFlags) => {
    const options = readOptions(flags, context.host.env);
    // Imported on demand, so that other commands start without loading the load generator.
    const { load } = await import('../load/load.ts');
    setExitCode(await load(options, context));
  });
}
