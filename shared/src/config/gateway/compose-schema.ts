import { z } from 'zod';

/** Maximum number of parts of a composed route. Each part turns a client's request into one request to an upstream. */
const maxParts = 16;

/** `{name}` is a parameter of the composed route's path, `{query.name}` a parameter of the request's query. */
export const placeholder = /\{([a-z]+|query\.[\w-]+)\}/g;

const text = String.raw`(?:[\w.~!$'()*+,:@-]|%[0-9A-F]{2}|${placeholder.source})`;
const pair = String.raw`[\w.-]+=(?:${text}|/)*`;
const template = new RegExp(String.raw`^(?:/(?!\.\.?(?:[/?]|$))${text}+)+/?(?:\?${pair}(?:&${pair})*)?$`);

const part = z.strictObject({
  path: z
    .string()
    .max(512)
    .regex(template, 'expected a path such as /users/{id}/orders?limit={query.limit}')
    .describe("Path and query to GET from the gateway's own routes, with {name} and {query.name} for parameters."),
  optional: z.boolean().default(false).describe('Whether the response is sent without this part if it fails.'),
  maxBytes: z
    .int()
    // The limit also applies to a part's error response, so it must leave space for a problem document.
    .min(4_096)
    .max(16 * 1024 * 1024)
    .default(1024 * 1024)
    .describe('Largest response, also after decompression. Higher: each open request may need that much more memory.'),
});
export type PartConfig = z.output<typeof part>;

export const compose = z
  .record(z.string().regex(/^[A-Za-z][\w-]{0,62}$/), part)
  .refine((parts) => Object.keys(parts).length >= 1 && Object.keys(parts).length <= maxParts, {
    error: `expected 1 to ${maxParts} parts`,
  })
  .optional()
  .describe(
    'Requests these parts in parallel and returns them in one JSON object, by name; use instead of `upstream`.',
  );
