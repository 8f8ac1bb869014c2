/** The fields of the form for a test message, as they were typed. */
export interface TypedMessage {
  readonly body: string;
  readonly contentType: string;
  readonly key: string;
  /** `name=value` in each line. */
  readonly headers: string;
}

/**
 * The content type of a body for which none is given. Only objects and arrays are treated as JSON: `42` may be a text.
 */
export function detectedType(body: string): string {
  return /^\s*[[{]/.test(body) && isJson(body) ? 'application/json' : 'text/plain';
}

/** Returns the message to publish, or a sentence that says what is wrong. */
export function messageOf({ body, key, ...typed }: TypedMessage) {
  const contentType = typed.contentType.trim() || detectedType(body);
  if (body === '' && key === '') return 'Enter a body, or a key that the empty body ends.';
  if (body !== '' && /^[^;]*[/+]json\s*(;|$)/i.test(contentType) && !isJson(body)) {
    return 'The body is not valid JSON. Correct it, or choose another content type.';
  }
  const headers = new Map<string, string>();
  for (const line of typed.headers.split('\n').filter((one) => one.trim() !== '')) {
    const [, name, value = ''] = /^\s*([^=:\s]+)\s*[=:](.*)$/.exec(line) ?? [];
    if (name === undefined) return `Expected name=value as a header, found “${line}”.`;
    if (headers.has(name.toLowerCase())) return `The header ${name} is given twice.`;
    headers.set(name.toLowerCase(), value.trim());
  }
  return { body, contentType, key: key === '' ? null : key, headers: Object.fromEntries(headers) };
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
