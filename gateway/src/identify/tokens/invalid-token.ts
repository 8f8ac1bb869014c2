import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

export function invalidToken(reason: string): GrapevineError {
  return new GrapevineError('UNAUTHENTICATED', `The token was rejected: ${reason}.`);
}
