const jsonTypes = /^application\/([\w.-]+\+)?json\b/i;

/** Whether readers parse a body of this content type as JSON. The client library has the same rule. */
export function isJsonType(contentType: string): boolean {
  return jsonTypes.test(contentType);
}
