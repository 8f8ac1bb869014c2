import { originSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { InvalidArgumentError } from 'commander';

/** Parses an option that names an origin and can be repeated. */
export function addOrigin(text: string, earlier: readonly string[] = []): readonly string[] {
  if (originSchema.safeParse(text).success) return [...earlier, text];
  throw new InvalidArgumentError('Expected an origin: 32 hexadecimal digits.');
}
