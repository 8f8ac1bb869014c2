import type { DiskSpace } from '../disk/write-space.ts';

/**
 * A node's directory, apart from the database in it. Names are relative to the directory. Changes are on disk when a
 * method returns. The synchronous methods are for small files, and throw `DATA_DIR_UNUSABLE` or `DISK_FULL`.
 */
export interface DataDirectory {
  /** The full path, for error messages. */
  pathOf(name: string): string;
  /** Returns undefined if there is no such file. */
  read(name: string): string | undefined;
  /** Creates or replaces a file. A crash can leave it empty. */
  write(name: string, text: string): void;
  /** Creates a file. After a crash, it is complete or absent. */
  create(name: string, text: string): void;
  /**
   * Replaces a file's text with a text that is at least as long. That works on a full disk, and is atomic in a sector.
   */
  overwrite(name: string, text: string): void;
  rename(name: string, to: string): void;
  /** The names directly in the directory. */
  names(): readonly string[];
  /** A line of text that changes when the database is copied, but not when it is written. */
  databaseIdentity(): string;
  /** Opens a file for appending, and creates it and its directories if need be. */
  open(name: string): Promise<GrowingFile>;
  /** Resolves with undefined if the file system does not report its space. Never rejects. */
  space(): Promise<DiskSpace | undefined>;
}

/** Like `DataDirectory.open`, the methods reject with `DISK_FULL` or `DISK_FAILED`. Disposal closes the file. */
export interface GrowingFile extends AsyncDisposable {
  append(content: string | Uint8Array): Promise<void>;
  /** Resolves once the content and the name of the file are on disk. */
  flush(): Promise<void>;
}
