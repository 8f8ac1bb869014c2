import { CryptoKeyUtils } from '@fishballpkg/acme';
import { jitteredBackoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { FlattenedSign } from 'jose';
import { z } from 'zod';
import type { Account } from './account.ts';
import {
  type AuthorityPorts,
  type Directory,
  decode,
  Refusal,
  type Reply,
  readDirectory,
  replyOf,
  send,
} from './authority.ts';

/**
 * The backoff and the most retries of a request to the certificate authority. With retries, a short outage of the
 * authority does not waste an order that is half done. A longer outage ends the order.
 */
const retries = { firstMs: 1_000, maxMs: 60_000, most: 4 };

const accountSchema = z.object({ contact: z.array(z.string()).nullish() });

/**
 * Signs and sends the requests of an account, one at a time (RFC 8555 section 6). The library's client is not used,
 * because it hides `Retry-After`, has no timeout, and cannot name the certificate that an order replaces.
 */
export class AccountSession {
  readonly directory: Directory;
  readonly keyPair: CryptoKeyPair;
  readonly #ports: AuthorityPorts;
  /** Names the account in each request: at first by its key, and then by its URL. */
  #signer: Record<string, unknown> = {};
  /** The nonce of the last response, until a request uses it. */
  #nonce: string | undefined;

  private constructor(directory: Directory, keyPair: CryptoKeyPair, ports: AuthorityPorts) {
    this.directory = directory;
    this.keyPair = keyPair;
    this.#ports = ports;
  }

  /** Registers the account. If the account exists, only its address for notices can change. */
  static async open(account: Account, ports: AuthorityPorts): Promise<AccountSession> {
    if (account.keyProblem !== undefined) throw new Error(account.keyProblem);
    const directory = await readDirectory(account.directory, ports);
    const keyPair = await CryptoKeyUtils.importKeyPairFromPemPrivateKey(account.privateKey);
    const session = new AccountSession(directory, keyPair, ports);
    await session.#register(account);
    return session;
  }

  /**
   * Sends a signed request. Without a payload, the request reads the resource. Rejects with `Refusal`, or with the
   * error of the connection.
   */
  async post(url: string, payload?: Record<string, unknown>): Promise<Reply> {
    const { random, signal } = this.#ports;
    for (let retry = 0; ; retry++) {
      try {
        return await this.#postOnce(url, payload === undefined ? '' : JSON.stringify(payload));
      } catch (error) {
        signal.throwIfAborted();
        const askedMs = error instanceof Refusal ? error.waitMs : undefined;
        const isFinal = error instanceof Refusal && !error.isTemporary;
        if (isFinal || retry === retries.most || (askedMs ?? 0) > retries.maxMs) throw error;
        await this.pause((askedMs ?? 0) + jitteredBackoffMs(retries, retry, random));
      }
    }
  }

  /** Waits between two requests, without keeping the process alive. */
  pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#ports.clock.setTimer(resolve, ms).unref());
  }

  async #postOnce(url: string, payload: string): Promise<Reply> {
    if (this.#nonce === undefined) await this.#exchange(this.directory.newNonce, { method: 'HEAD' });
    if (this.#nonce === undefined) throw new Error('the authority has sent no nonce');
    const { privateKey } = this.keyPair;
    const alg = privateKey.algorithm.name === 'ECDSA' ? 'ES256' : 'RS256';
    const signed = await new FlattenedSign(Buffer.from(payload))
      .setProtectedHeader({ alg, url, nonce: this.#nonce, ...this.#signer })
      .sign(privateKey);
    this.#nonce = undefined;
    const headers = { 'content-type': 'application/jose+json' };
    return this.#exchange(url, { method: 'POST', headers, body: JSON.stringify(signed) });
  }

  async #exchange(url: string, request: RequestInit): Promise<Reply> {
    const response = await send(url, request, this.#ports);
    this.#nonce = response.headers.get('replay-nonce') ?? undefined;
    return replyOf(response, this.#ports.clock);
  }

  async #register({ email, external }: Account): Promise<void> {
    const url = this.directory.newAccount;
    const jwk = await crypto.subtle.exportKey('jwk', this.keyPair.publicKey);
    const binding =
      external &&
      new FlattenedSign(Buffer.from(JSON.stringify(jwk)))
        .setProtectedHeader({ alg: 'HS256', kid: external.keyId, url })
        .sign(external.key);
    this.#signer = { jwk };
    const registered = await this.post(url, {
      termsOfServiceAgreed: true,
      contact: email === undefined ? [] : [`mailto:${email}`],
      externalAccountBinding: await binding,
    });
    this.#signer = { kid: registered.location };
    if (email !== undefined) await this.#updateContact(registered, `mailto:${email}`);
  }

  /** The authority ignores the address in a registration of an existing account (RFC 8555 section 7.3.1). */
  async #updateContact(registered: Reply, address: string): Promise<void> {
    try {
      const { contact } = decode(accountSchema, registered);
      if (registered.location === undefined || contact?.includes(address) === true) return;
      await this.post(registered.location, { contact: [address] });
    } catch (err) {
      // The certificate matters more than the notices.
      this.#ports.signal.throwIfAborted();
      this.#ports.logger.warn({ err }, "cannot change the account's address for notices");
    }
  }
}
