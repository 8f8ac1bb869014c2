import type { Operation } from './operation.ts';
import { type OperationName, operations, type RequestOf } from './operations.ts';

export interface EncodedRequest {
  readonly method: Operation['method'];
  /** With the query. */
  readonly path: string;
  /** JSON. */
  readonly body?: string;
}

/**
 * Distributes the members of a request over path, query and body. The query leaves out flags that are false and lists
 * that are empty.
 */
export function encodeRequest<Name extends OperationName>(name: Name, request: RequestOf<Name>): EncodedRequest {
  const { method, path: pattern, params = {}, query }: Operation = operations[name];
  const body: Record<string, unknown> = {};
  const parameters: string[] = [];
  let path = pattern;
  for (const [key, value] of Object.entries(request as object)) {
    if (key in params) path = path.replace(`:${key}`, encodeURIComponent(value));
    else if (query?.shape[key] === undefined) body[key] = value;
    else if (isGiven(value)) parameters.push(`${key}=${encodeURIComponent(String(value).toWellFormed())}`);
  }
  if (parameters.length > 0) path += `?${parameters.join('&')}`;
  return method === 'GET' ? { method, path } : { method, path, body: JSON.stringify(body) };
}

function isGiven(value: unknown): boolean {
  return Array.isArray(value) ? value.length > 0 : value !== undefined && value !== false;
}
