import { execFile } from 'node:child_process';

/** A state that a service reports to systemd (sd_notify(3)). */
export type ServiceState = 'READY=1' | 'RELOADING=1' | 'STOPPING=1';

/** systemd-notify itself waits at most 5 s for systemd. In milliseconds. */
const timeoutMs = 7_000;

/**
 * Reports the state of this process to systemd, in the order of the calls. Does nothing unless systemd started the
 * process with `Type=notify`.
 *
 * systemd listens on a Unix datagram socket, which Node cannot open. Therefore its own program `systemd-notify` sends
 * the messages, and the unit needs `NotifyAccess=all`.
 */
export class SystemdNotifier {
  readonly #env: Readonly<Record<string, string | undefined>>;
  readonly #onFailure: (reason: string) => void;
  #sent: Promise<void> = Promise.resolve();

  /** `onFailure` gets the reason if a message cannot be sent. */
  constructor(env: Readonly<Record<string, string | undefined>>, onFailure: (reason: string) => void) {
    this.#env = env;
    this.#onFailure = onFailure;
  }

  notify(state: ServiceState): void {
    if (this.#env['NOTIFY_SOCKET'] !== undefined) this.#sent = this.#sent.then(() => this.#send(state));
  }

  /** Resolves when all messages have been sent or have failed. */
  sent(): Promise<void> {
    return this.#sent;
  }

  #send(state: ServiceState): Promise<void> {
    return new Promise((resolve) => {
      execFile('systemd-notify', [state], { env: this.#env, timeout: timeoutMs }, (error) => {
        if (error !== null) this.#onFailure(`cannot report ${state} to systemd: ${error.message}`);
        resolve();
      });
    });
  }
}
