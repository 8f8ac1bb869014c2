import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { type Clock, systemClock } from '../ports/clock.ts';

/** A state that a service reports to systemd (sd_notify(3)). */
export type ServiceState = 'READY=1' | 'RELOADING=1' | 'STOPPING=1';

/** systemd-notify itself waits at most 5 s for systemd. In milliseconds. */
const timeoutMs = 7_000;
/**
 * The number of signs of life to send within the watchdog's limit. Each sign costs a process, and a busy host may fail
 * to send some signs.
 */
const signsPerLimit = 4;

/**
 * Reports the state of this process to systemd, in the order of the calls. Does nothing unless systemd started the
 * process with `Type=notify`. If the unit has a watchdog, this class also reports that the event loop still runs. That
 * does not depend on disks or peers, because a restart would not repair a disk or a peer.
 *
 * systemd listens on a Unix datagram socket, which Node cannot open. Therefore systemd's program `systemd-notify` sends
 * the messages, and the unit needs `NotifyAccess=all`.
 */
export class SystemdNotifier {
  readonly #env: Readonly<Record<string, string | undefined>>;
  readonly #onFailure: (reason: string) => void;
  #sent: Promise<void> = Promise.resolve();

  /** `onFailure` gets the reason if a message cannot be sent. */
  constructor(
    env: Readonly<Record<string, string | undefined>>,
    onFailure: (reason: string) => void,
    clock: Clock = systemClock,
  ) {
    this.#env = env;
    this.#onFailure = onFailure;
    const limitMs = Number(env['WATCHDOG_USEC']) / 1_000;
    if (env['NOTIFY_SOCKET'] !== undefined && limitMs > 0) this.#feedWatchdog(clock, limitMs / signsPerLimit);
  }

  notify(state: ServiceState): void {
    if (this.#env['NOTIFY_SOCKET'] !== undefined) this.#sent = this.#sent.then(() => this.#send(state));
  }

  /** Resolves when all messages have been sent or have failed. */
  sent(): Promise<void> {
    return this.#sent;
  }

  #feedWatchdog(clock: Clock, intervalMs: number): void {
    const feed = (): void => void this.#send('WATCHDOG=1').then(() => this.#feedWatchdog(clock, intervalMs));
    clock.setTimer(feed, intervalMs).unref();
  }

  async #send(state: ServiceState | 'WATCHDOG=1'): Promise<void> {
    try {
      await promisify(execFile)('systemd-notify', [state], { env: this.#env, timeout: timeoutMs });
    } catch (error) {
      this.#onFailure(`cannot report ${state} to systemd: ${error instanceof Error ? error.message : error}`);
    }
  }
}
