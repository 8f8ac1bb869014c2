import type { CorsConfig } from '@grapevine/shared/config/gateway/cors-schema.ts';
import { sessionHeader } from '@grapevine/shared/contracts/headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { AddressRates } from '../../limit/address-rates.ts';
import { originMatcher } from '../../listen/steps/cors.ts';
import type { Session } from '../../request/credential.ts';
import type { EdgeRequest } from '../../request/request-context.ts';
import { offeredSession } from '../bearer-subprotocol.ts';
import { type Sessions, signedOut } from './sessions.ts';

/**
 * A page sends a *tag* in the header `Grapevine-Session`: a hash of the user whom it expects to be signed in. This
 * special tag accepts whichever user is signed in.
 */
const anyUser = 'any';

/**
 * Decides which pages may use a session. Browsers also send the cookie with requests that other pages cause (cross-site
 * request forgery). But other pages cannot add a header unless CORS allows it, and cannot forge `Origin`.
 */
export class SessionGate {
  readonly #sessions: Sessions;
  readonly #rates: AddressRates;
  readonly #origin: string;
  /**
   * Whether pages of an origin may act as the user: the gateway's own origin, and the origins that CORS allows to send
   * cookies.
   */
  readonly trusts: (origin: string) => boolean;

  constructor(sessions: Sessions, rates: AddressRates, publicUrl: string, cors: CorsConfig | undefined) {
    this.#sessions = sessions;
    this.#rates = rates;
    this.#origin = new URL(publicUrl).origin;
    this.trusts = originMatcher([this.#origin, ...(cors?.credentials === true ? cors.origins : [])]);
  }

  /** Whether a request without other credentials is meant to use a session. */
  isFor(request: EdgeRequest): boolean {
    const { headers } = request;
    return (
      isNavigation(request) ||
      headers[sessionHeader] !== undefined ||
      this.#sessions.cookieIn(headers.cookie) !== undefined
    );
  }

  /**
   * Returns the sign-in URL to which a browser without a session is redirected; undefined unless the browser navigates
   * to a route with `pages`.
   */
  signInFor(request: EdgeRequest): string | undefined {
    return isNavigation(request) ? `${this.#origin}/auth/login?returnTo=${encodeURIComponent(request.url)}` : undefined;
  }

  /** Returns a request's valid session. Throws what `requireTrustedPage` throws, `SIGNED_OUT` and `RATE_LIMITED`. */
  async admit(request: EdgeRequest): Promise<Session> {
    const tag = this.requireTrustedPage(request);
    const sessions = this.#sessions;
    const opened = await sessions.open(sessions.cookieIn(request.headers.cookie), (cookie, decrypt) =>
      this.#rates.check(request.context, cookie, decrypt),
    );
    const session = sessions.check(opened);
    requireOwnSession(tag, session);
    return session;
  }

  /**
   * Returns the tag that the page has sent. Throws `UNAUTHENTICATED` without the header, and `FORBIDDEN` for another
   * origin.
   */
  requireTrustedPage(request: EdgeRequest): string {
    const { headers, context } = request;
    const { origin } = headers;
    const isWebSocket = context.upgrade !== undefined;
    const tag = isWebSocket ? (offeredSession(headers) ?? anyUser) : (headers[sessionHeader] ?? tagOfPage(request));
    if (tag === undefined) {
      throw new GrapevineError(
        'UNAUTHENTICATED',
        `A session counts only with the header Grapevine-Session: ${anyUser}.`,
      );
    }
    // Browsers omit `Origin` only from reads of the page's own origin.
    if (origin === undefined ? isWebSocket : !this.trusts(origin)) {
      throw new GrapevineError('FORBIDDEN', `A session cannot be used from the origin ${origin ?? '(none)'}.`);
    }
    return String(tag);
  }
}

/** Whether a browser opens a page of a route with `pages`. Scripts cannot set or change `Sec-Fetch-*`. */
function isNavigation({ context, method, headers }: EdgeRequest): boolean {
  return context.verdict?.pages === true && method === 'GET' && headers['sec-fetch-mode'] === 'navigate';
}

/**
 * Returns the tag to assume for a request without one; undefined if none may be assumed. Links, forms and images cannot
 * send the header with the tag. So on routes with `pages`, a request is treated as having the tag `any` if the
 * browser's `Sec-Fetch-*` headers show a navigation, or a request from the same origin.
 */
function tagOfPage(request: EdgeRequest): string | undefined {
  const isOwnPage = request.context.verdict?.pages === true && request.headers['sec-fetch-site'] === 'same-origin';
  return isOwnPage || isNavigation(request) ? anyUser : undefined;
}

/** Throws `SIGNED_OUT` if the page that has sent `tag` expects a different user than the session has. */
export function requireOwnSession(tag: string, session: Session): void {
  if (tag === anyUser || tag === session.tag) return;
  throw signedOut(
    `The header Grapevine-Session must be "${anyUser}" or the tag of the user; another user may have signed in.`,
  );
}
