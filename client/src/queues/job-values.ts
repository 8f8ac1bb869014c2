/** The results and the progress of jobs, as the API takes them: JSON of a limited size. */
import { jsonText } from '../json-text.ts';
import { JobRejected } from './job.ts';

const maxResultBytes = 64 * 1024;
const maxProgressBytes = 1024;

/** Returns undefined for `undefined`. Throws `JobRejected`: another attempt would repeat the work, and fail in the same way. */
export function resultText(value: unknown): string | undefined {
  try {
    return value === undefined ? undefined : jsonOf(value, maxResultBytes);
  } catch (cause) {
    throw new JobRejected('The result of the job cannot be stored', { cause });
  }
}

/** Throws `TypeError` or `RangeError`. */
export function progressText(value: unknown): string {
  return jsonOf(value, maxProgressBytes);
}

function jsonOf(value: unknown, maxBytes: number): string {
  const text = jsonText(value);
  const bytes = new TextEncoder().encode(text).length;
  if (bytes > maxBytes) throw new RangeError(`found ${bytes} bytes of JSON, expected at most ${maxBytes}`);
  return text;
}
