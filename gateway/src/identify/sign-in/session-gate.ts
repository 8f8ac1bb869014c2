import type { CorsConfig } from '@grapevine/shared/config/gateway/cors-schema.ts';
import { sessionHeader } from '@grapevine/shared/contracts/headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { AddressRates } from '../../limit/address-rates.ts';
import { originMatcher } from '../../listen/steps/cors.ts';
import type { Session } from '../../request/credential.ts';
import type { EdgeRequest } from '../../request/request-context.ts';
import { offeredSession } from '../bearer-subprotocol.ts';
import { type Sessions, signedOut } from './sessions.ts';

/** The tag with which a page acts as whichever user is signed in. */
const anyUser = 'any';

/**
 * Decides which pages may use a session. Browsers also send the cookie with requests that other pages cause (cross-site
 * request forgery). But those pages cannot add a header unless CORS allows it, and cannot forge `Origin`.
 */
export class SessionGate {
  readonly #sessions: Sessions;
  readonly #rates: AddressRates;
  /** Whether pages of an origin may act as the user: the gateway's own, and those that CORS allows to send cookies. */
  readonly trusts: (origin: string) => boolean;

  constructor(sessions: Sessions, rates: AddressRates, publicUrl: string, cors: CorsConfig | undefined) {
    this.#sessions = sessions;
    this.#rates = rates;
    this.trusts = originMatcher([new URL(publicUrl).origin, ...(cors?.credentials === true ? cors.origins : [])]);
  }

  /** Whether a request without other credentials is meant to use a session. */
  isFor({ headers }: EdgeRequest): boolean {
    return headers[sessionHeader] !== undefined || this.#sessions.cookieIn(headers.cookie) !== undefined;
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
  requireTrustedPage({ headers, context }: EdgeRequest): string {
    const { origin } = headers;
    const isWebSocket = context.upgrade !== undefined;
    const tag = isWebSocket ? (offeredSession(headers) ?? anyUser) : headers[sessionHeader];
    if (tag === undefined) {
      throw new GrapevineError(
        'UNAUTHENTICATED',
        `A session counts only with the header Grapevine-Session: ${anyUser}.`,
      );
    }
    // Browsers omit it only from reads of the page's own origin.
    if (origin === undefined ? isWebSocket : !this.trusts(origin)) {
      throw new GrapevineError('FORBIDDEN', `A session cannot be used from the origin ${origin ?? '(none)'}.`);
    }
    return String(tag);
  }
}

/** Throws `SIGNED_OUT` if the page that has sent `tag` means another user than that of the session. */
export function requireOwnSession(tag: string, session: Session): void {
  if (tag === anyUser || tag === session.tag) return;
  throw signedOut(
    `The header Grapevine-Session must be "${anyUser}" or the tag of the user; another user may have signed in.`,
  );
}
