import { resolve } from 'node:path';
import { auditLogs } from '@grapevine/shared/audit/audit-logs.ts';
import { AuditStateError } from '@grapevine/shared/verifier/audit/audit-state.ts';
import type { Verdict } from '@grapevine/shared/verifier/audit/report.ts';
import { verifyForkProof } from '@grapevine/shared/verifier/verify-consistency.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { gatewayFor } from '../../calls/gateway-client.ts';
import { addTargetOptions, type JsonOptions } from '../../calls/target.ts';
import { CommandError } from '../../command-error.ts';
import type { Context } from '../../context.ts';
import { exitCodes, type SetExitCode } from '../../exit-codes.ts';
import { readDocument } from '../../files/read-document.ts';
import { parseDuration } from '../../terminal/duration.ts';
import { addOrigin } from '../../terminal/origin-option.ts';
import { printableJson, printableLine } from '../../terminal/printable.ts';
import { exportKeys, readKeys, readState, saveReport } from './audit-files.ts';
import { describeReport } from './describe-report.ts';

interface AuditOptions extends JsonOptions {
  readonly state: string;
  /** In seconds. */
  readonly grace?: number;
  readonly accept?: readonly string[];
  readonly keys?: string;
  readonly exportKeys?: string;
  readonly acceptKey?: readonly string[];
  readonly allowUnsigned?: boolean;
  readonly evidence?: string;
}

const exitCodeOf: Readonly<Record<Verdict, number>> = {
  passed: exitCodes.ok,
  failed: exitCodes.failed,
  pruned: exitCodes.pruned,
  incomplete: exitCodes.unreachable,
  behind: exitCodes.behind,
};

export function addAudit(program: Command, context: Context, setExitCode: SetExitCode): void {
  const command = program
    .command('audit')
    .description('Prove that every log has only grown since earlier audits, at every node.')
    .option(
      '--state <file>',
      'heads and keys that earlier audits saw; one file for each cluster',
      'grapevine-audit.json',
    )
    .option('--grace <duration>', 'how long a node that is down excuses missing entries (default: 24h)', parseDuration)
    .option(
      '--accept <origin>',
      'forget the head of this log, after a fork, loss or pruning; can be repeated',
      addOrigin,
    )
    .option('--keys <file>', 'the keys of the nodes, from the operator (default: those that the first audit saw)')
    .option('--export-keys <file>', 'write the keys of the nodes for --keys, if the audit passes')
    .option('--accept-key <origin>', 'accept that this key is new or gone; can be repeated', addOrigin)
    .option('--allow-unsigned', 'pass although nodes have never signed a statement')
    .option('--evidence <file>', 'only check the evidence of a fork, without a cluster')
    .option('--json', 'print {"verdict", "findings", …}')
    .addHelpText(
      'after',
      `
The proofs are checked on this machine. Needs a token with the scope cluster:audit or cluster:admin.
Exit codes: 0 passed · 1 failed: history was rewritten, forked or lost · 2 a node is down or unsigned, or keys have changed
  3 a node is behind · 4 the hashes for a proof have been pruned
With --evidence: 0 the file proves a fork · 1 it does not
Examples:
  grapevine audit --state /var/lib/audit/production.json
  grapevine audit --evidence grapevine-audit.json.evidence/forked-….json`,
    );
  addTargetOptions(command);
  command.action(async (options: AuditOptions) => {
    const { evidence } = options;
    setExitCode(await (evidence === undefined ? audit(context, options) : checkEvidence(context, evidence, options)));
  });
}

async function audit(context: Context, options: AuditOptions): Promise<number> {
  const path = resolve(context.host.cwd(), options.state);
  const state = await readState(path);
  const keys = options.keys === undefined ? undefined : await readKeys(resolve(context.host.cwd(), options.keys));
  const { accept, acceptKey: acceptKeys, allowUnsigned } = options;
  const client = await gatewayFor(context, options);
  const graceMs = options.grace && options.grace * 1_000;
  const report = await client
    .audit((source) =>
      auditLogs(source, { state, nowMs: Date.now(), graceMs, accept, keys, acceptKeys, allowUnsigned }),
    )
    .catch((error: unknown) => {
      if (error instanceof AuditStateError) throw new CommandError(`cannot use ${path}: ${error.message}`);
      if (error instanceof z.ZodError)
        throw new CommandError('the list of nodes is malformed; is this a Grapevine gateway?');
      throw error;
    });
  const evidence = await saveReport(path, report);
  const { verdict, nodes, unsigned, findings } = report;
  const isFirstUse = keys === undefined && state?.keys === undefined && report.state.keys !== undefined;
  context.stdout.write(
    options.json === true
      ? `${printableJson({ verdict, nodes, unsigned, logs: report.state.logs.length, findings, evidence })}\n`
      : describeReport(report, { isFirst: state === undefined, isFirstUse, path, evidence }, context.stdout),
  );
  if (options.exportKeys !== undefined && verdict === 'passed') {
    await exportKeys(resolve(context.host.cwd(), options.exportKeys), report.state);
  }
  return exitCodeOf[verdict];
}

async function checkEvidence(context: Context, file: string, { json }: AuditOptions): Promise<number> {
  const finding = z.object({ proof: z.unknown() }).safeParse(await readDocument(file, context));
  const result = verifyForkProof(finding.data?.proof);
  const summary = result.valid ? { valid: true, origin: result.older.origin, size: result.older.size } : result;
  const text = result.valid
    ? `valid: origin ${result.older.origin} has signed two histories that differ within the first ${result.older.size} entries`
    : `not the proof of a fork: ${printableLine(result.reason)}`;
  context.stdout.write(`${json === true ? printableJson(summary) : text}\n`);
  return result.valid ? exitCodes.ok : exitCodes.failed;
}
