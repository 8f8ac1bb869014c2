import { randomUUID } from 'node:crypto';
import { stat } from 'node:fs/promises';
import type { FileReport, RejectedFile } from './file-report.ts';
import { fingerprintOfSetting, fingerprintsOfFile } from './fingerprint.ts';
import { flawedFiles } from './flawed-files.ts';

interface Watched {
  /** The texts that apply, by their paths. */
  readonly texts: ReadonlyMap<string, string>;
  readonly isRefused: boolean;
}

/** What the configuration says as it is on the disk now. */
export interface NextStart {
  /** The files that would stop a start. */
  readonly rejected: readonly RejectedFile[];
  /** The files that must be equal on all hosts. */
  readonly files: readonly { readonly option: string; readonly path: string }[];
  /** The settings that must be equal on all hosts, with the path of the configuration file. */
  readonly settings: readonly { readonly option: string; readonly path: string; readonly value: unknown }[];
}

class FileInventory {
  readonly processId = randomUUID();
  /** Every `WatchedFiles` is in here while it is open. */
  readonly watched = new Set<Watched>();
  /** When the certificates that this process shows expire, by the options that name them; infinite without TLS. */
  readonly certificateExpiries = new Map<string, number>();
  /** `runService` replaces this function, which must not reject. */
  readNextStart = async (): Promise<NextStart> => ({ rejected: [], files: [], settings: [] });
  /** The name under which this process has last started a node. The configuration may have had another name before. */
  startedNodeName: string | undefined;
  #checking: Promise<NextStart> | undefined;
  #reporting: Promise<FileReport> | undefined;
  #rejected: readonly RejectedFile[] = [];

  /** Returns what the previous check has found, and starts another check. So a disk that hangs holds up no caller. */
  pollRejected(): readonly RejectedFile[] {
    void this.#sharedCheck();
    return this.#rejected;
  }

  /** Concurrent callers share one report. */
  report(): Promise<FileReport> {
    this.#reporting ??= this.#report().finally(() => {
      this.#reporting = undefined;
    });
    return this.#reporting;
  }

  async #report(): Promise<FileReport> {
    const next = await this.#sharedCheck();
    const texts = new Map(this.watched.values().flatMap((one) => one.texts));
    const report: FileReport = { processId: this.processId, rejected: [...this.#rejected], files: [], settings: [] };
    // The files are fingerprinted one at a time, because fingerprints use the threads that also write to the disk.
    for (const { option, path } of next.files) {
      const text = texts.get(path);
      if (text === undefined) continue;
      report.files.push({ option, path, fingerprints: await fingerprintsOfFile(text), ageMs: await ageOf(path) });
    }
    for (const { option, path, value } of next.settings) {
      const fingerprints = [await fingerprintOfSetting(value)];
      report.settings.push({ option, path, fingerprints, ageMs: await ageOf(path) });
    }
    const certificates = [...this.certificateExpiries]
      .filter(([, expiresMs]) => Number.isFinite(expiresMs))
      .map(([option, expiresMs]) => ({ option, expiresAt: new Date(expiresMs).toISOString() }));
    return { ...report, certificates };
  }

  #sharedCheck(): Promise<NextStart> {
    this.#checking ??= this.#check().finally(() => {
      this.#checking = undefined;
    });
    return this.#checking;
  }

  async #check(): Promise<NextStart> {
    const next = await this.readNextStart();
    const refused = await Promise.all([...this.watched].filter(({ isRefused }) => isRefused).map(culpritsOf));
    this.#rejected = [...new Map([...refused.flat(), ...next.rejected].map((one) => [one.path, one])).values()];
    return next;
  }
}

/**
 * The files of this process. All of its services share this inventory, so that no service can forget to report a file.
 */
export const fileInventory = new FileInventory();

async function culpritsOf({ texts }: Watched): Promise<RejectedFile[]> {
  const paths = [...texts.keys()];
  const flawed = await flawedFiles(paths);
  return flawed.length > 0 ? flawed : [{ path: paths.join(' or '), flaw: 'invalid' }];
}

/** Uses `ctime`, because rsync keeps the `mtime` of the original. A missing file is treated as very old. */
async function ageOf(path: string): Promise<number> {
  const found = await stat(path).catch(() => undefined);
  // A file whose timestamp is in the future must not be treated as new for all the time until the clock reaches that
  // timestamp.
  return Math.round(Math.abs(Date.now() - (found?.ctimeMs ?? 0)));
}
