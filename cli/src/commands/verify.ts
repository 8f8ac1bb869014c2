import { documents } from '@grapevine/client/documents.ts';
import { hashSchema } from '@grapevine/shared/contracts/identifiers.ts';
import type { Step } from '@grapevine/shared/verifier/refused.ts';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { gatewayFor } from '../calls/gateway-client.ts';
import { addTargetOptions, type TargetOptions } from '../calls/target.ts';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { exitCodes, type SetExitCode } from '../exit-codes.ts';
import { painter } from '../terminal/paint.ts';
import { printableJson, printableLine } from '../terminal/printable.ts';

interface VerifyOptions extends TargetOptions {
  readonly json?: boolean;
}

/** The proof stays `unknown` here, because the verifier checks it completely. */
const responseSchema = z.object({ inclusionProof: z.unknown() });

/** In the order in which the verifier runs them. */
const steps: Readonly<Record<Step, string>> = {
  document: 'the proof is complete',
  id: 'the id is the hash of the message',
  entry: 'the bytes are a message',
  position: 'message, proof and head refer to the same position',
  path: "the path leads from the message to the head's root",
  'public-key': 'the origin is the hash of the key',
  signature: 'the origin signed the head',
};

/** Steps that are impossible for an erased message. */
const aboutContent: ReadonlySet<string> = new Set<Step>(['id', 'entry']);

export function addVerify(program: Command, context: Context, setExitCode: SetExitCode): void {
  const command = program
    .command('verify')
    .description("Check the proof that a message is in its origin's signed log.")
    .argument('<id>', 'message id: 64 hexadecimal digits')
    .option('--json', 'print {"valid", …}')
    .addHelpText(
      'after',
      `
The check runs on this machine and trusts no server. For an erased message, only its position is proven.
Exit codes: 0 valid · 1 not valid, or no such message · 2 unreachable
Example:
  grapevine verify $(grapevine publish hello 'Hi there')`,
    );
  addTargetOptions(command);
  command.action(async (text: string, options: VerifyOptions) => {
    const id = text.toLowerCase();
    if (!hashSchema.safeParse(id).success) {
      throw new CommandError(`${text} is not a message id; expected 64 hexadecimal digits.`, exitCodes.usage);
    }
    const client = await gatewayFor(context, options);
    const { inclusionProof } = await client.graphql(responseSchema, documents.proof, { id });
    if (inclusionProof === null) throw new CommandError(`none of the replicas that responded has a message ${id}.`);
    const result = checkProof(inclusionProof, id);
    context.stdout.write(options.json === true ? `${printableJson(jsonOf(result))}\n` : describe(result, context));
    setExitCode(result.valid ? exitCodes.ok : exitCodes.failed);
  });
}

/** Verifies the proof, and that it is about the requested message. */
function checkProof(document: unknown, id: string): ReturnType<typeof verifyMessageProof> {
  const found = z.object({ id: z.string() }).safeParse(document).data?.id;
  if (found !== undefined && found !== id) {
    return { valid: false, step: 'id', reason: `The proof is for ${found}, expected one for ${id}.` };
  }
  return verifyMessageProof(document);
}
type Result = ReturnType<typeof checkProof>;

function jsonOf(result: Result): object {
  if (!result.valid) return result;
  const { origin, seq, entry } = result;
  const content = entry === undefined ? { erased: true } : { topic: entry.topic, author: entry.author };
  return { valid: true, origin, seq, ...content };
}

function describe(result: Result, { stdout }: Context): string {
  const { green, red, bold } = painter(stdout);
  const lines: string[] = [];
  const isErased = result.valid && result.entry === undefined;
  for (const [step, meaning] of Object.entries(steps)) {
    if (!result.valid && result.step === step) {
      lines.push(`${red('✘')} ${meaning}: ${printableLine(result.reason)}`, red(bold('not valid')));
      break;
    }
    if (!isErased || !aboutContent.has(step)) lines.push(`${green('✔')} ${meaning}`);
  }
  if (result.valid) {
    const { seq, origin, entry } = result;
    const what = entry === undefined ? 'erased' : `by ${printableLine(entry.author)} in ${entry.topic}`;
    lines.push(`${green(bold('valid'))}: entry ${seq} of origin ${origin}, ${what}`);
  }
  return `${lines.join('\n')}\n`;
}
