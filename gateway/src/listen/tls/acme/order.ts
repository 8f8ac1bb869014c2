import { createPrivateKey, X509Certificate } from 'node:crypto';
import { CryptoKeyUtils } from '@fishballpkg/acme';
import { generateCSR } from '@fishballpkg/acme/generateCSR';
import { requireCertificates } from '@grapevine/shared/http/pem.ts';
import { backoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { z } from 'zod';
import type { Account } from './account.ts';
import { AccountSession } from './account-session.ts';
import { type AuthorityPorts, decode, Refusal, type Reply } from './authority.ts';
import { type StoredCertificate, storedCertificate } from './certificate-store.ts';
import { certificateId } from './renewal-info.ts';

/**
 * The backoff between polls of an order's status, and the total time to wait for one change of that status. Authorities
 * usually take a few seconds, and some take minutes.
 */
const polling = { firstMs: 500, maxMs: 5_000, totalMs: 600_000 };

const orderSchema = z.object({
  status: z.string(),
  authorizations: z.array(z.url()),
  finalize: z.url(),
  certificate: z.url().optional(),
  error: z.unknown().optional(),
});
const challengeSchema = z.object({ type: z.string(), status: z.string(), url: z.url(), error: z.unknown().optional() });
const authorizationSchema = z.object({ status: z.string(), challenges: z.array(challengeSchema).default([]) });
type OrderState = z.output<typeof orderSchema>;

/**
 * An order of a certificate for one domain (RFC 8555 section 7.4). An authority may give the same order to all gateways
 * of an account, so another gateway may take any step first.
 */
export class Order {
  readonly #session: AccountSession;
  readonly #domain: string;
  readonly #url: string;

  private constructor(session: AccountSession, domain: string, url: string) {
    this.#session = session;
    this.#domain = domain;
    this.#url = url;
  }

  static async place(
    account: Account,
    domain: string,
    replaced: X509Certificate | undefined,
    ports: AuthorityPorts,
  ): Promise<Order> {
    const session = await AccountSession.open(account, ports);
    const { newOrder, renewalInfo } = session.directory;
    const identifiers = [{ type: 'dns', value: domain }];
    const replaces = renewalInfo && replaced && certificateId(replaced);
    const { location } = await session.post(newOrder, { identifiers, replaces }).catch((error): Promise<Reply> => {
      if (replaces === undefined || !isErrorWithoutRetryAfter(error)) throw error;
      // A certificate can be replaced only once, and only by its own account.
      return session.post(newOrder, { identifiers });
    });
    if (location === undefined) throw new Error('the authority has sent an order without its URL');
    return new Order(session, domain, location);
  }

  /** Returns undefined if another gateway has got the certificate. Rejects with the authority's reason. */
  async complete(): Promise<StoredCertificate | undefined> {
    for (const url of (await this.#state()).authorizations) await this.#prove(url);
    const { status, finalize } = await this.#stateAfter('pending');
    if (status !== 'ready') return undefined;
    const privateKey = await this.#finalize(finalize);
    const { certificate: url } = await this.#stateAfter('processing');
    if (url === undefined) throw new Error('the authority has ended the order without a certificate');
    const { text: chain } = await this.#session.post(url);
    const issued = firstOfChain(chain, this.#domain);
    // Only the key in the certificate tells which gateway's request came first.
    if (!issued.checkPrivateKey(createPrivateKey(privateKey))) return undefined;
    return storedCertificate(`${privateKey}\n${chain}`);
  }

  async #prove(url: string): Promise<void> {
    const openChallenge = async (): Promise<string | undefined> => {
      const { status, challenges } = decode(authorizationSchema, await this.#session.post(url));
      // The authority remembers earlier proofs of the account for some time.
      if (status !== 'pending') return undefined;
      const challenge = challenges.find(({ type }) => type === 'http-01');
      if (challenge === undefined) throw new Error('the authority offers no HTTP challenge');
      return challenge.status === 'pending' ? challenge.url : undefined;
    };
    const challenge = await openChallenge();
    if (challenge === undefined) return;
    await this.#session.post(challenge, {}).catch(async (error: unknown) => {
      if (!isErrorWithoutRetryAfter(error) || (await openChallenge()) !== undefined) throw error;
    });
  }

  /** Asks for the certificate of a new key, which is of the same kind as the account's key. Returns the new key. */
  async #finalize(url: string): Promise<string> {
    const { algorithm } = this.#session.keyPair.privateKey;
    const keyPair = (await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify'])) as CryptoKeyPair;
    const csr = Buffer.from(await generateCSR({ domains: [this.#domain], keyPair })).toString('base64url');
    await this.#session.post(url, { csr }).catch(async (error: unknown) => {
      if (!isErrorWithoutRetryAfter(error) || !['processing', 'valid'].includes((await this.#state()).status))
        throw error;
    });
    return (await CryptoKeyUtils.exportKeyPairToPem(keyPair)).privateKey;
  }

  async #state(): Promise<OrderState & Pick<Reply, 'waitMs'>> {
    const reply = await this.#session.post(this.#url);
    return { ...decode(orderSchema, reply), waitMs: reply.waitMs };
  }

  /** Waits while the order has this status. Rejects if it becomes invalid. */
  async #stateAfter(status: string): Promise<OrderState> {
    for (let poll = 0, leftMs = polling.totalMs; ; poll++) {
      const state = await this.#state();
      if (state.status === 'invalid') throw new Error(await this.#whyInvalid(state));
      if (state.status !== status) return state;
      if (leftMs <= 0) throw new Error(`the order is still ${status} after ${polling.totalMs / 1_000} s`);
      const pauseMs = Math.min(leftMs, Math.max(state.waitMs ?? 0, backoffMs(polling, poll)));
      leftMs -= pauseMs;
      await this.#session.pause(pauseMs);
    }
  }

  /** Returns why an order is invalid. Only its challenges say what the authority has found. */
  async #whyInvalid({ authorizations, error }: OrderState): Promise<string> {
    for (const url of authorizations) {
      const { challenges } = decode(authorizationSchema, await this.#session.post(url));
      const failed = challenges.find((one) => one.error !== undefined);
      if (failed !== undefined) return `a challenge has failed: ${JSON.stringify(failed.error)}`;
    }
    return `the order is invalid: ${JSON.stringify(error ?? 'the authority gives no reason')}`;
  }
}

/**
 * Returns the certificate that the authority has issued. Throws unless the certificate is for `domain`, and the chain
 * has nothing but certificates: a private key in the chain would replace the gateway's key (RFC 8555 section 11.4).
 */
function firstOfChain(chain: string, domain: string): X509Certificate {
  if (/-----BEGIN(?! CERTIFICATE-----)/.test(chain))
    throw new Error("expected only certificates in the authority's chain");
  requireCertificates(chain);
  const first = new X509Certificate(chain);
  if (first.checkHost(domain) !== undefined) return first;
  throw new Error(`the authority has issued a certificate for ${first.subjectAltName ?? 'no domain'}`);
}

/** Whether the authority has responded with an error status, such as 403 or 500, and without `Retry-After`. */
function isErrorWithoutRetryAfter(error: unknown): boolean {
  return error instanceof Refusal && error.waitMs === undefined;
}
