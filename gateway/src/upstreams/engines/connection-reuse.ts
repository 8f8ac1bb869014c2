import { headerIndex } from '../../http/header-index.ts';
import type { RequestBody } from './request-body.ts';

/** Servers expect a body with these methods. With other methods, some servers read a body as the next request. */
const methodsWithBody = ['POST', 'PUT', 'PATCH'];

/**
 * Whether a request must be the last on its HTTP/1.1 connection. The upstream is told so, and then serves nothing that
 * follows the request (RFC 9112 section 9.6).
 */
export function mustCloseConnection(method: string, headers: readonly string[], body: RequestBody): boolean {
  const hasUnexpectedBody = body !== undefined && !methodsWithBody.includes(method);
  return hasUnexpectedBody || authenticatesConnection(headers);
}

/**
 * With the authentication schemes of Windows, a server may treat all later requests on the connection as coming from
 * the same user.
 */
function authenticatesConnection(headers: readonly string[]): boolean {
  const index = headerIndex(headers, 'authorization');
  return index !== -1 && /^(?:ntlm|negotiate|kerberos)\b/i.test(headers[index + 1] ?? '');
}
