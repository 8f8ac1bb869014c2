import { invalidKeyPairs, namedKeyPairs } from '@grapevine/shared/config/key-pairs.ts';
import { checkConfig, checkExpressions } from '@grapevine/shared/config/load.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { configWarnings } from '@grapevine/shared/config/warnings.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import type { Context } from '../context.ts';
import { exitCodes, type SetExitCode } from '../exit-codes.ts';
import { enterDirectory } from '../files/enter-directory.ts';
import { printableJson, printableLine } from '../terminal/printable.ts';
import {
  addRequestHeader,
  explainRequest,
  explanationLines,
  type ParsedUrl,
  parseMethod,
  parseUrl,
} from './explain-request.ts';

interface CheckOptions {
  readonly json?: boolean;
  readonly url?: ParsedUrl;
  readonly method?: string;
  readonly header?: Readonly<Record<string, string>>;
}

export function addConfig(program: Command, context: Context, setExitCode: SetExitCode): void {
  const config = program.command('config').description('Check a configuration file, or print its schema.');
  config
    .command('check')
    .description('List all problems in a configuration file and in GRAPEVINE_… variables, or explain a request.')
    .argument('[file]', 'configuration file, or a directory with grapevine.yaml', 'grapevine.yaml')
    .addHelpText(
      'after',
      '\nExit codes: 0 valid · 1 problems, printed one per line with their position\nExamples:\n  grapevine config check grapevine.yaml\n  grapevine config check grapevine.yaml --json\n  grapevine config check grapevine.yaml --url https://shop.example/users/me --method DELETE',
    )
    .option('--url <url>', 'print the route and the guards of a request for this URL or path; sends nothing', parseUrl)
    .option('--method <method>', 'the method of that request (default: GET)', parseMethod)
    .option('--header <name=value>', 'a header of that request; can be repeated', addRequestHeader)
    .option(
      '--json',
      'print {"problems": [{"place": …, "message": …}], "warnings": […], "request": …} on standard output',
    )
    .action(async (file: string, { json, url, method, header }: CheckOptions, command: Command) => {
      if (url === undefined && (method ?? header) !== undefined) command.error('--method and --header need --url.');
      const sources = { file: enterDirectory(file, context.host), environment: context.host.env };
      const checked = checkConfig(sources);
      const problems =
        checked.config === undefined ? checked.problems : await checkExpressions(checked.config, sources);
      if (problems.length > 0) setExitCode(exitCodes.failed);
      const invalid = await invalidKeyPairs(namedKeyPairs(checked.config));
      const warnings = [
        ...(checked.config === undefined ? [] : configWarnings(checked.config, checked.options, sources)),
        ...invalid.map(({ name, reason }) => `${name} would stop a start: ${reason}.`),
      ];
      const request = checked.config && url && explainRequest(checked.config, url, method, header);
      if (json === true) {
        context.stdout.write(`${printableJson({ problems, warnings, request })}\n`);
        return;
      }
      for (const { place, message } of problems) context.stderr.write(`${printableLine(`${place}: ${message}`)}\n`);
      for (const warning of warnings) context.stderr.write(`grapevine: warning: ${printableLine(warning)}\n`);
      if (problems.length === 0) context.stdout.write(`${file} is valid.\n`);
      for (const line of request ? explanationLines(request) : []) context.stdout.write(`${printableLine(line)}\n`);
    });
  config
    .command('schema')
    .description('Print the JSON Schema of the configuration, for editors.')
    .addHelpText('after', '\nExample:\n  grapevine config schema > grapevine.schema.json')
    .action(() => {
      // The headers of a filter are checked by a function, which JSON Schema cannot express.
      const schema = z.toJSONSchema(configSchema, { io: 'input', unrepresentable: 'any' });
      context.stdout.write(`${JSON.stringify(schema, undefined, 2)}\n`);
    });
}
