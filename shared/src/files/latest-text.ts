import { readFileSync } from 'node:fs';
import { decodeText } from './decode-text.ts';

/**
 * Returns a function that returns the current text of a file, such as a password that may change between two
 * connections. The first call of that function throws if the file cannot be read. Later calls return the previous text
 * in that case, because the file may be in the middle of a change.
 */
export function latestText(path: string): () => string {
  let text: string | undefined;
  return () => {
    try {
      text = decodeText(readFileSync(path));
    } catch (error) {
      if (text === undefined) throw error;
    }
    return text;
  };
}
