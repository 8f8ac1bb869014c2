/** Names of headers have no case (RFC 9110 section 5.1). The gateway compares them in lower case. */
import { z } from 'zod';

/** RFC 9110 section 5.6.2, except for underscores. */
export const headerName = z
  .string()
  .regex(/^[A-Za-z0-9!#$%&'*+.^`|~-]{1,64}$/, 'expected a header name such as x-user, without underscores')
  .toLowerCase();

/** Returns the schema of an object whose keys are names of headers. The schema refuses two spellings of one name. */
export function byHeaderName<Value extends z.ZodType>(name: z.ZodString, value: Value) {
  const record = z.record(name, value);
  return z.preprocess((written: z.input<typeof record>, context) => {
    const names = Object.keys(written ?? {}).map((key) => key.toLowerCase());
    const repeated = names.find((one, index) => names.indexOf(one) !== index);
    if (repeated !== undefined) context.addIssue(`found ${repeated} twice; names of headers have no case`);
    return written;
  }, record);
}
