import { write } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type { DestinationStream } from 'pino';
import { isJournal, withPriorities } from './journal-priorities.ts';

/**
 * Lines are written in batches of this many bytes, because a system call per line would cost more than the rest of
 * logging it.
 */
const batchBytes = 128 * 1024;
/** Longest time that a line waits for its batch. Waiting lines are lost only if the process is killed. */
const batchMs = 100;
/**
 * Limit for waiting lines in bytes. If the reader is too slow, additional lines are dropped, and a log line reports how
 * many.
 */
const maxWaitingBytes = 8 * 1024 * 1024;
/** One UTF-16 unit takes at most this many bytes of UTF-8. */
const bytesPerUnit = 3;
/** Delay before the next write to a full pipe. */
const fullMs = 50;
/** Delay before the next write to a file that failed, for example because its disk is full. */
const troubleMs = 1_000;
/** Longest time that an ending process waits for a full pipe, whose reader may hang or have ended. */
const endMs = 500;
/** Time between two checks while an ending process waits. */
const endCheckMs = 2;

/** Errors of a pipe without a reader. The lines for such a pipe are dropped instead of kept. */
const noReaderCodes = new Set(['EPIPE', 'EBADF']);

/**
 * Writes log lines to a file descriptor, in batches and without blocking the event loop. If the reader is slow or the
 * disk is full, lines wait in memory up to a limit; additional lines are dropped. Without a reader, all lines are
 * dropped. With `exitAfterLog`, the process always ends. pino's buffered output waits forever for a pipe without a
 * reader.
 */
export class LogOutput implements DestinationStream {
  readonly #fd: number;
  readonly #isJournal: boolean;
  /**
   * Lines wait as bytes. As text, their many parts would survive garbage collections, which then take twice as long.
   */
  #waiting = Buffer.allocUnsafeSlow(2 * batchBytes);
  #waitingBytes = 0;
  /** The batch that is being written. */
  #batch: Buffer | undefined = undefined;
  #timer: NodeJS.Timeout | undefined = undefined;
  #dropped = 0;

  /** `journalStream` is the variable JOURNAL_STREAM, which systemd sets. */
  constructor(fd: number, journalStream?: string) {
    this.#fd = fd;
    this.#isJournal = isJournal(fd, journalStream);
  }

  /** Takes one or more whole lines. */
  write(lines: string): void {
    if (this.#waitingBytes + lines.length > maxWaitingBytes) {
      this.#dropped += lines.split('\n').length - 1;
      return;
    }
    this.#append(lines);
    if (this.#waitingBytes >= batchBytes) this.#flush();
    else this.#flushIn(batchMs);
  }

  /** Waits half a second at most, and returns whether all lines are written. More lines may follow. */
  async end(): Promise<boolean> {
    const deadline = performance.now() + endMs;
    while (this.#batch !== undefined || this.#waitingBytes > 0) {
      if (performance.now() >= deadline) return false;
      this.#flush();
      await delay(endCheckMs);
    }
    return true;
  }

  #append(lines: string): void {
    const text = this.#isJournal ? withPriorities(lines) : lines;
    const neededBytes = this.#waitingBytes + bytesPerUnit * text.length;
    if (neededBytes > this.#waiting.length) {
      const larger = Buffer.allocUnsafeSlow(2 * neededBytes);
      this.#waiting.copy(larger, 0, 0, this.#waitingBytes);
      this.#waiting = larger;
    }
    this.#waitingBytes += this.#waiting.write(text, this.#waitingBytes);
  }

  #flushIn(ms: number): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#flush();
    }, ms).unref();
  }

  #flush(): void {
    if (this.#batch !== undefined || this.#waitingBytes === 0) return;
    this.#append(this.#droppedLine());
    this.#batch = Buffer.copyBytesFrom(this.#waiting, 0, this.#waitingBytes);
    if (this.#waiting.length > 2 * batchBytes) this.#waiting = Buffer.allocUnsafeSlow(2 * batchBytes);
    this.#waitingBytes = 0;
    this.#writeBatch(this.#batch);
  }

  #writeBatch(batch: Buffer): void {
    write(this.#fd, batch, (error, written) => {
      const code = error?.code ?? '';
      if (error !== null && !noReaderCodes.has(code)) {
        setTimeout(() => this.#writeBatch(batch), code === 'EAGAIN' ? fullMs : troubleMs).unref();
      } else if (error === null && written < batch.length) {
        this.#writeBatch(batch.subarray(written));
      } else {
        this.#batch = undefined;
        if (this.#waitingBytes >= batchBytes) this.#flush();
        else if (this.#waitingBytes > 0) this.#flushIn(batchMs);
      }
    });
  }

  #droppedLine(): string {
    if (this.#dropped === 0) return '';
    const line = {
      level: 'warn',
      time: new Date().toISOString(),
      dropped: this.#dropped,
      msg: 'log lines were dropped',
    };
    this.#dropped = 0;
    return `${JSON.stringify(line)}\n`;
  }
}
