import { resolve } from 'node:path';
import { messageProofSchema } from '@grapevine/shared/contracts/cluster/proof.ts';
import { hashSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { safeParse } from '@grapevine/shared/contracts/input/safe-parse.ts';
import type { AuditState } from '@grapevine/shared/verifier/audit/report.ts';
import { type Expectations, verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import type { Command } from 'commander';
import { type GatewayClient, gatewayFor } from '../../calls/gateway-client.ts';
import { addTargetOptions, type JsonOptions } from '../../calls/target.ts';
import { CommandError } from '../../command-error.ts';
import type { Context } from '../../context.ts';
import { exitCodes, type SetExitCode } from '../../exit-codes.ts';
import { readDocument } from '../../files/read-document.ts';
import { writeJson } from '../../files/write-json.ts';
import { addOrigin } from '../../terminal/origin-option.ts';
import { printableJson } from '../../terminal/printable.ts';
import { readState } from '../audit/audit-files.ts';
import { describeResult, jsonOf } from './describe-result.ts';

interface VerifyOptions extends JsonOptions {
  readonly state?: string;
  readonly origin?: readonly string[];
  readonly receipt?: string;
  readonly save?: string;
}

export function addVerify(program: Command, context: Context, setExitCode: SetExitCode): void {
  const command = program
    .command('verify')
    .description("Check the proof that a message is in its origin's signed log.")
    .argument('<id>', 'message id: 64 hexadecimal digits')
    .option('--state <file>', 'trust only the logs and keys in this state of an audit')
    .option('--origin <origin>', 'trust only this origin, and those of --state; can be repeated', addOrigin)
    .option('--save <file>', 'keep the proof as a receipt, if it is valid')
    .option('--receipt <file>', 'check this saved proof, without a cluster')
    .option('--json', 'print {"valid", "content", …}')
    .addHelpText(
      'after',
      `
The check runs on this machine. Any key can sign a log: only --state or --origin show that it is one of your cluster.
Exit codes: 0 valid · 1 not valid, or no such message · 2 unreachable · 5 content not shown, and no erasure proven
Examples:
  grapevine verify $(grapevine publish hello 'Hi there')
  grapevine verify $ID --receipt receipt.json --state grapevine-audit.json`,
    );
  addTargetOptions(command);
  command.action(async (text: string, options: VerifyOptions) => {
    const id = text.toLowerCase();
    if (!hashSchema.safeParse(id).success) {
      throw new CommandError(`${text} is not a message id; expected 64 hexadecimal digits.`, exitCodes.usage);
    }
    setExitCode(await verify(context, id, options));
  });
}

async function verify(context: Context, id: string, options: VerifyOptions): Promise<number> {
  const directory = context.host.cwd();
  const state = options.state === undefined ? undefined : await requireState(resolve(directory, options.state));
  const { proof, consistency } =
    options.receipt === undefined
      ? await fetchProofs(await gatewayFor(context, options), id, state)
      : { proof: await readDocument(options.receipt, context) };
  const result = verifyMessageProof(proof, { id, state, origins: options.origin, consistency });
  const { stdout } = context;
  stdout.write(options.json === true ? `${printableJson(jsonOf(result))}\n` : describeResult(result, stdout));
  if (!result.valid) return exitCodes.failed;
  if (result.content === 'not-shown') return exitCodes.notShown;
  if (options.save !== undefined) await writeJson(resolve(directory, options.save), proof);
  return exitCodes.ok;
}

async function requireState(path: string): Promise<AuditState> {
  const state = await readState(path);
  if (state === undefined) throw new CommandError(`there is no file ${path}; grapevine audit writes one.`);
  return state;
}

/**
 * Fetches the proof of a message, and the proof that connects its head with the audited head. Only auditors get the
 * second proof; the verdict says if it is missing.
 */
async function fetchProofs(
  client: GatewayClient,
  id: string,
  state: AuditState | undefined,
): Promise<{ readonly proof: unknown } & Pick<Expectations, 'consistency'>> {
  const proof = await client.proof(id);
  if (proof === null) throw new CommandError(`none of the replicas that responded has a message ${id}.`);
  const head = safeParse(messageProofSchema, proof).data?.head;
  const log = state?.logs.find((one) => one.head.origin === head?.origin);
  if (head === undefined || log === undefined || log.head.size === head.size) return { proof };
  const from = Math.min(head.size, log.head.size);
  const to = Math.max(head.size, log.head.size);
  for (const node of log.nodes) {
    const consistency = await client.audit((audit) => audit.proof(node, head.origin, from, to)).catch(() => undefined);
    if (consistency !== undefined) return { proof, consistency };
  }
  return { proof };
}
