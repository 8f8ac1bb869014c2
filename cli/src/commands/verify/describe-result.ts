import type { Refused, Step } from '@grapevine/shared/verifier/refused.ts';
import type { ProvenMessage } from '@grapevine/shared/verifier/verify-message.ts';
import type { Output } from '../../context.ts';
import { painter } from '../../terminal/paint.ts';
import { printableLine } from '../../terminal/printable.ts';

const steps: Readonly<Record<Step, string>> = {
  document: 'the proof is complete',
  id: 'the id is the hash of the message',
  entry: 'the bytes are a message',
  position: 'message, proof and head refer to the same position',
  path: "the path leads from the message to the head's root",
  'public-key': 'the origin is the hash of the key',
  signature: 'the origin signed the head',
  origin: 'the origin is a trusted one',
  history: 'the head belongs to the audited log',
  message: 'the message is the signed one',
  erasure: 'a signed record requests the erasure',
};

const assumptions: Readonly<Record<ProvenMessage['takenOnTrust'][number], string>> = {
  id: 'this is the message that you mean',
  origin: 'what signed is a node of your cluster (check it with --state or --origin)',
  history: 'auditors see the same log',
};

export function jsonOf(result: ProvenMessage | Refused): object {
  if (!result.valid) return result;
  const { origin, seq, entry, erasure, content, takenOnTrust } = result;
  const shown = entry && { topic: entry.topic, author: entry.author };
  const erased = erasure && { erased: true, erasedBy: erasure.author };
  return { valid: true, origin, seq, content, ...shown, ...erased, takenOnTrust };
}

export function describeResult(result: ProvenMessage | Refused, output: Output): string {
  const { green, red, yellow, bold } = painter(output);
  if (!result.valid)
    return `${red('✘')} ${steps[result.step]}: ${printableLine(result.reason)}\n${red(bold('not valid'))}\n`;
  const verdict = result.content === 'not-shown' ? yellow(bold('content not shown')) : green(bold('valid'));
  const lines = [
    ...result.checked.map((step) => `${green('✔')} ${steps[step]}`),
    ...result.takenOnTrust.map((what) => `${yellow('?')} taken on trust: ${assumptions[what]}`),
    `${verdict}: entry ${result.seq} of origin ${result.origin}, ${printableLine(describeContent(result))}`,
  ];
  return `${lines.join('\n')}\n`;
}

function describeContent({ entry, erasure }: ProvenMessage): string {
  if (entry !== undefined) return `by ${entry.author} in ${entry.topic}`;
  if (erasure === undefined) return 'which has expired, or whose content or erasure the server does not show';
  return `erased on request of ${erasure.author} at origin ${erasure.origin}`;
}
