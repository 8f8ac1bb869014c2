import type { LookupFunction } from 'node:net';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import type { Logger } from 'pino';
import { buildConnector } from 'undici';
import { WatchedFiles } from '../files/watched-files.ts';
import { lastingLookup } from '../http-client/lasting-lookup.ts';
import { PeerClients, type PeerFetch } from '../http-client/peer-fetch.ts';
import type { Stoppable } from '../process/lifecycle.ts';
import { decodePem, requireCertificates, requireKeyPair } from './pem.ts';

/** PEM files. The same authority signs the certificates of all nodes and BFFs. */
export interface TlsFiles {
  /** Certificate of this process, followed by its intermediate certificates. */
  readonly certFile: string;
  readonly keyFile: string;
  /** Certificates of the authorities that are trusted for other processes. */
  readonly caFile: string;
}

export interface MutualTlsOptions {
  readonly files: TlsFiles;
  readonly logger: Logger;
  /** Milliseconds between two checks for changed files. Default: 1,000. */
  readonly pollMs?: number;
}

/** RFC 8446. Only Grapevine's own processes connect here, so no older version is needed. */
const minVersion = 'TLSv1.3';

/**
 * Mutual TLS for one process, as server and client: the process presents its certificate and accepts only peers whose
 * certificates are signed by a trusted authority. Changed files are reloaded for new connections; invalid files are
 * ignored.
 */
export class MutualTls implements Stoppable {
  readonly name = 'certificates';
  readonly #files: WatchedFiles<SecureContextOptions>;
  readonly #peers = new PeerClients({ connect: this.connector() });

  private constructor(files: WatchedFiles<SecureContextOptions>) {
    this.#files = files;
  }

  /** Throws `CONFIG_INVALID` if a file cannot be read, or if certificate, key and authorities do not match. */
  static async open({ files, ...options }: MutualTlsOptions): Promise<MutualTls> {
    const paths = [files.certFile, files.keyFile, files.caFile];
    return new MutualTls(
      await WatchedFiles.open({ what: 'certificates', paths, parse: credentialsOf, decode: decodePem, ...options }),
    );
  }

  /** The current certificate, key and authorities. */
  get credentials(): SecureContextOptions {
    return this.#files.value;
  }

  /** Calls `listener` with the new credentials after every change. The returned function removes the listener. */
  onChange(listener: (credentials: SecureContextOptions) => void): () => void {
    return this.#files.onChange(listener);
  }

  /**
   * Returns a function that opens connections for undici with the current credentials. That function rejects `http`
   * URLs, so a member cannot disable TLS by advertising such a URL. `timeoutMs` limits the time to connect. Default: 10
   * s. `lookup` resolves names.
   */
  connector(timeoutMs?: number, lookup: LookupFunction = lastingLookup): buildConnector.connector {
    let credentials: SecureContextOptions | undefined;
    let connect: buildConnector.connector | undefined;
    return (options, callback) => {
      if (options.protocol !== 'https:') {
        callback(new Error(`expected https, found ${options.protocol}//${options.hostname}`), null);
        return;
      }
      if (connect === undefined || credentials !== this.credentials) {
        credentials = this.credentials;
        connect = buildConnector({
          // Otherwise every connection would parse the certificates and the key again.
          secureContext: createSecureContext(credentials),
          allowH2: false,
          ...(timeoutMs === undefined ? {} : { timeout: timeoutMs }),
          lookup,
        });
      }
      connect(options, callback);
    };
  }

  readonly fetch: PeerFetch = this.#peers.fetch;

  /** Checks the files for changes immediately. */
  reload(): Promise<void> {
    return this.#files.reload();
  }

  async stop(): Promise<void> {
    await this.#files.stop();
    this.#peers.destroy();
  }
}

/** Throws if the certificate, the key and the authorities do not match. */
function credentialsOf([cert = '', key = '', ca = '']: readonly string[]): SecureContextOptions {
  requireCertificates(ca);
  requireKeyPair(cert, key);
  const credentials = { cert, key, ca, minVersion } as const;
  createSecureContext(credentials);
  return credentials;
}
