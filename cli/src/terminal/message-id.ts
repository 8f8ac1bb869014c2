import { hashSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { InvalidArgumentError } from 'commander';

/** Parses an argument that is the id of a message. */
export function messageId(text: string): string {
  if (hashSchema.safeParse(text).success) return text;
  throw new InvalidArgumentError('Expected a message id with 64 hexadecimal digits.');
}
