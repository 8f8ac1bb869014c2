import { limits } from '@grapevine/shared/contracts/limits.ts';
import { topicPathSegment } from '@grapevine/shared/contracts/messages/topic-name.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { gatewayFor } from '../../calls/gateway-client.ts';
import { addTargetOptions, type JsonOptions, type TargetOptions } from '../../calls/target.ts';
import type { Context } from '../../context.ts';
import { exitCodes } from '../../exit-codes.ts';
import { readBody, readDocument } from '../../files/read-document.ts';
import { printableJson, printableLine } from '../../terminal/printable.ts';
import { table } from '../../terminal/table.ts';
import { wholeNumber } from '../../terminal/whole-number.ts';

interface SetOptions extends JsonOptions {
  readonly force?: boolean;
  readonly acks?: number;
}

const infoSchema = z.object({ pattern: z.string(), version: z.int(), author: z.string(), at: z.string() });
const listSchema = z.object({ items: z.array(infoSchema) });
const changedSchema = z.object({
  pattern: z.string(),
  version: z.int(),
  heldBy: z.int(),
  warnings: z.array(z.string()).default([]),
});

const patternHelp = 'a topic name, or a prefix followed by * (in quotes)';

export function addSchema(program: Command, context: Context): void {
  const schema = program.command('schema').description('Set, read and try the JSON Schemas that messages must match.');
  addSet(schema, context);
  addList(schema, context);
  addGet(schema, context);
  addRemove(schema, context);
  addCheck(schema, context);
}

function addSet(schema: Command, context: Context): void {
  const command = schema
    .command('set')
    .description('Set the schema for the topics that a pattern selects.')
    .argument('<pattern>', patternHelp)
    .argument('<file>', 'a JSON Schema in JSON or YAML; - reads standard input')
    .option('--force', 'also set a schema that may reject messages which the current one accepts')
    .option('--acks <count>', 'wait until this many nodes have the schema on disk', wholeNumber(1, limits.acks))
    .option('--json', 'print {"pattern", "version", "heldBy", "warnings"}')
    .addHelpText(
      'after',
      `
If several patterns select a topic, only the most specific one applies. Needs a token with the scope cluster:admin.
Exit codes: ${exitCodes.ok} set · ${exitCodes.failed} refused · ${exitCodes.unreachable} unreachable · ${exitCodes.usage} wrong usage
Examples:
  grapevine schema set 'orders/*' order.schema.json
  grapevine schema set sensors/roof reading.yaml --acks 3`,
    );
  addTargetOptions(command);
  command.action(async (pattern: string, file: string, options: SetOptions) => {
    const document = await readDocument(file, context);
    const client = await gatewayFor(context, options);
    const query = new URLSearchParams();
    if (options.force === true) query.set('force', 'true');
    if (options.acks !== undefined) query.set('acks', String(options.acks));
    const path = `${pathOf(pattern)}${query.size === 0 ? '' : `?${query}`}`;
    const changed = await client.call(changedSchema, { method: 'PUT', path, body: document });
    for (const warning of changed.warnings) context.stderr.write(`grapevine: warning: ${printableLine(warning)}\n`);
    const text = `Version ${changed.version} of the schema for ${pattern} is on ${changed.heldBy === 1 ? 'one node' : `${changed.heldBy} nodes`}.`;
    context.stdout.write(`${options.json === true ? printableJson(changed) : text}\n`);
  });
}

function addList(schema: Command, context: Context): void {
  const command = schema
    .command('list')
    .description('List the patterns that have a schema.')
    .option('--json', 'print [{"pattern", "version", "author", "at"}, …]');
  addTargetOptions(command);
  command.action(async (options: JsonOptions) => {
    const client = await gatewayFor(context, options);
    const { items } = await client.get(listSchema, '/mobile/v1/schemas');
    if (options.json === true) return void context.stdout.write(`${printableJson(items)}\n`);
    if (items.length === 0) return void context.stdout.write('No topic has a schema.\n');
    const rows = items.map(({ pattern, version, author, at }) => [pattern, String(version), author, at]);
    context.stdout.write(`${table([['pattern', 'version', 'set by', 'at'], ...rows], context.stdout.columns)}\n`);
  });
}

function addGet(schema: Command, context: Context): void {
  const command = schema
    .command('get')
    .description('Print the schema for a pattern, or the one that applies to a topic.')
    .argument('<pattern>', patternHelp)
    .addHelpText('after', '\nExample:\n  grapevine schema get orders/eu > order.schema.json');
  addTargetOptions(command);
  command.action(async (pattern: string, options: TargetOptions) => {
    const client = await gatewayFor(context, options);
    const found = await client.get(z.unknown(), pathOf(pattern));
    context.stdout.write(`${printableJson(found, 2)}\n`);
  });
}

function addRemove(schema: Command, context: Context): void {
  const command = schema
    .command('remove')
    .description('Remove the schema for exactly this pattern.')
    .argument('<pattern>', patternHelp);
  addTargetOptions(command);
  command.action(async (pattern: string, options: TargetOptions) => {
    const client = await gatewayFor(context, options);
    await client.delete(pathOf(pattern));
    context.stdout.write(`Removed the schema for ${pattern}.\n`);
  });
}

function addCheck(schema: Command, context: Context): void {
  const command = schema
    .command('check')
    .description('Check whether a message would be accepted, without publishing it.')
    .argument('<pattern>', 'a topic, or the pattern of a schema')
    .argument('<file>', 'the body of a message, in JSON or YAML; - reads standard input')
    .addHelpText(
      'after',
      `
Exit codes: ${exitCodes.ok} accepted · ${exitCodes.failed} rejected, or no schema applies · ${exitCodes.unreachable} unreachable · ${exitCodes.usage} wrong usage
Example:
  echo '{"crates": 4}' | grapevine schema check orders/eu -`,
    );
  addTargetOptions(command);
  command.action(async (pattern: string, file: string, options: TargetOptions) => {
    // Almost any text is valid YAML, so only a file whose name says so is converted from YAML.
    const isYaml = /\.ya?ml$/i.test(file);
    const body = isYaml ? JSON.stringify(await readDocument(file, context)) : await readBody(file, context);
    const client = await gatewayFor(context, options);
    const matched = await client.post(infoSchema, `${pathOf(pattern)}/check`, { body });
    context.stdout.write(`The message matches the schema for ${matched.pattern}, version ${matched.version}.\n`);
  });
}

function pathOf(pattern: string): string {
  return `/mobile/v1/schemas/${topicPathSegment(pattern)}`;
}
