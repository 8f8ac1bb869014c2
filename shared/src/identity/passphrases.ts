import { GrapevineError } from '../errors/grapevine-error.ts';

/** Deriving keys adds no entropy, so passphrases must be long random texts, not memorable phrases. */
const minPassphraseLength = 32;
/** Far above any sensible passphrase; a longer line means that the configuration names the wrong file. */
const maxPassphraseLength = 4_096;
/** A rotation needs two passphrases, and an interrupted rotation three. */
export const maxPassphrases = 8;

/**
 * Returns the passphrases of a key file, which has one per line; blank lines are ignored. Error messages begin with
 * `source`. Throws `CONFIG_INVALID` if there are no passphrases or too many, or if a passphrase is too short, too long
 * or a duplicate.
 */
export function parsePassphrases(text: string, source: string): readonly string[] {
  const lines = text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  if (lines.length < 1 || lines.length > maxPassphrases) {
    throw invalid(`${source} contains ${lines.length} passphrases; expected 1 to ${maxPassphrases}, one per line.`);
  }
  if (new Set(lines).size < lines.length)
    throw invalid(`${source} contains a passphrase twice; expected each one once.`);
  lines.forEach((line, index) => {
    if (line.length >= minPassphraseLength && line.length <= maxPassphraseLength) return;
    throw invalid(
      `${source}: passphrase ${index + 1} has ${line.length} characters; expected ${minPassphraseLength} to ${maxPassphraseLength} random ones.`,
    );
  });
  return lines;
}

function invalid(message: string): GrapevineError {
  return new GrapevineError('CONFIG_INVALID', message);
}
