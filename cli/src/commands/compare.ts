import { comparisonSchema, originComparisonSchema } from '@grapevine/shared/contracts/node-api.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { gatewayFor } from '../calls/gateway-client.ts';
import { addTargetOptions, type JsonOptions } from '../calls/target.ts';
import type { Context } from '../context.ts';
import { exitCodes, type SetExitCode } from '../exit-codes.ts';
import { painter } from '../terminal/paint.ts';
import { printableJson } from '../terminal/printable.ts';
import { table } from '../terminal/table.ts';

/** GraphQL returns null for fields that the node's API omits. */
const graphqlComparisonSchema = comparisonSchema.extend({
  origins: z.array(originComparisonSchema.extend({ fork: originComparisonSchema.shape.fork.nullable() })),
});
type Comparison = z.infer<typeof graphqlComparisonSchema>;

const query = `query ($a: ID!, $b: ID!) {
  cluster { compare(a: $a, b: $b) { a b verdict behindBy aheadBy origins { origin state sizeA sizeB by fork { seq a b } } } }
}`;

export function addCompare(program: Command, context: Context, setExitCode: SetExitCode): void {
  const command = program
    .command('compare')
    .description('Compare two nodes, log by log.')
    .argument('<a>', 'name of a node, such as node-1')
    .argument('<b>', 'name of the other node')
    .option('--json', 'print the comparison as JSON')
    .addHelpText(
      'after',
      '\nExit codes: 0 no fork · 1 forked · 2 a node is unreachable\nExample:\n  grapevine compare node-1 node-2',
    );
  addTargetOptions(command);
  command.action(async (a: string, b: string, options: JsonOptions) => {
    const client = await gatewayFor(context, options);
    const responseSchema = z.object({ cluster: z.object({ compare: graphqlComparisonSchema }) });
    const { compare } = (await client.graphql(responseSchema, query, { a, b })).cluster;
    const { stdout } = context;
    stdout.write(`${options.json === true ? printableJson(compare) : describe(compare, context)}\n`);
    setExitCode(compare.verdict === 'forked' ? exitCodes.failed : exitCodes.ok);
  });
}

function describe(comparison: Comparison, { stdout }: Context): string {
  const { a, b, verdict, origins } = comparison;
  const { green, yellow, red } = painter(stdout);
  const colour = verdict === 'equal' ? green : verdict === 'forked' ? red : yellow;
  const rows = origins.map(({ origin, state, sizeA, sizeB, by }) => [
    origin,
    state,
    String(sizeA),
    String(sizeB),
    by === 0 ? '' : String(by),
  ]);
  const forks = origins.flatMap(({ origin, fork }) => (fork == null ? [] : describeFork(origin, fork, a, b)));
  return [
    colour(sentence(comparison)),
    '',
    table([['origin', 'state', a, b, 'by'], ...rows], stdout.columns),
    ...(forks.length === 0 ? [] : ['', ...forks]),
  ].join('\n');
}

function describeFork(
  origin: string,
  fork: NonNullable<Comparison['origins'][number]['fork']>,
  a: string,
  b: string,
): string[] {
  return [`${origin} differs from entry ${fork.seq}:`, `  ${a} has ${fork.a}`, `  ${b} has ${fork.b}`];
}

function sentence({
  a,
  b,
  verdict,
  behindBy,
  aheadBy,
}: Pick<Comparison, 'a' | 'b' | 'verdict' | 'behindBy' | 'aheadBy'>): string {
  switch (verdict) {
    case 'equal':
      return `equal: ${a} and ${b} have the same messages`;
    case 'behind':
      return `behind: ${a} lacks ${behindBy} messages of ${b}`;
    case 'ahead':
      return `ahead: ${b} lacks ${aheadBy} messages of ${a}`;
    case 'diverged':
      return `diverged: ${a} lacks ${behindBy} messages of ${b}, which lacks ${aheadBy} of ${a}`;
    case 'forked':
      return `forked: ${a} and ${b} have different histories of a log`;
  }
}
