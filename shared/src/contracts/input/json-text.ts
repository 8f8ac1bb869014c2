import { z } from 'zod';
import { utf8Length } from '../../encoding/bytes.ts';

/** Returns why a text is not JSON of at most `maxBytes`; undefined if the text is valid. */
export function jsonTextProblem(text: string, maxBytes: number): string | undefined {
  const bytes = utf8Length(text);
  if (bytes > maxBytes) return `found ${bytes} bytes, expected at most ${maxBytes}`;
  try {
    JSON.parse(text);
    return text.isWellFormed() ? undefined : 'expected whole Unicode characters';
  } catch {
    return 'expected JSON';
  }
}

/** A JSON value that is passed on as its text. */
export function jsonTextSchema(maxBytes: number) {
  return z.string().superRefine((text, context) => {
    const message = jsonTextProblem(text, maxBytes);
    if (message !== undefined) context.addIssue({ code: 'custom', message });
  });
}
