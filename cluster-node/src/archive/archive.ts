/**
 * Stores objects outside the cluster. Nodes verify everything that they read from the archive, so the archive need not
 * be trusted. Every method rejects with `ARCHIVE_UNAVAILABLE` if the archive makes no progress in time or refuses the
 * request; the same call can succeed later. A write that rejects may have succeeded, or may still succeed.
 */
export interface Archive {
  /**
   * Rejects with `CONFIG_INVALID` if the servers refuse this node or cannot keep the promises of this interface, and
   * with `ARCHIVE_UNAVAILABLE` if that is not known yet.
   */
  check(): Promise<void>;
  /**
   * Stores an object durably. `replaces` is the object that the caller has read under this name, or undefined if there
   * was none. Rejects if another caller has changed it since.
   */
  put(name: string, bytes: Uint8Array, replaces: StoredObject | undefined): Promise<void>;
  /**
   * Returns an object; undefined if there is none. An object whose content is lost has no bytes, and can be replaced.
   */
  get(name: string, onProgress?: OnProgress): Promise<StoredObject | undefined>;
  /** Returns the names of all objects. The list may include deleted objects. */
  names(): Promise<string[]>;
  /** Deletes the object that the caller has read. Rejects if another caller has changed it since. */
  delete(name: string, read: StoredObject): Promise<void>;
  /**
   * Removes the orphans of one object, and ensures that its unconfirmed writes can no longer succeed. May change the
   * object's version.
   */
  purge(name: string): Promise<void>;
  /** Searches the whole archive for orphans, which takes long. Rejects when `stop` is aborted. */
  orphans(stop: AbortSignal): AsyncIterable<Orphan>;
  close(): Promise<void>;
}

/** Called while a transfer continues, with the bytes since the last call. */
export type OnProgress = (bytes: number) => void;

export interface StoredObject {
  readonly bytes: Uint8Array;
  /** Changes whenever the object is replaced. */
  readonly version: string;
}

/**
 * Content that belongs to no object: the content of a replaced version, or of a write that has failed or is in
 * progress. It may be incomplete.
 */
export interface Orphan {
  readonly bytes: Uint8Array;
  /** When it was written, by the archive's clock. */
  readonly writtenMs: number;
  /**
   * Removes the orphan. With the name of its object, this is as safe as `purge`. Without the name, the caller must be
   * sure that the orphan's write has ended.
   */
  remove(name: string | undefined): Promise<void>;
}

/** No object has this name. Reading it shows whether the archive responds. */
export const absentName = 'checks/absent/object';

/** Largest object in bytes. A larger one is not from a node, and reading it could use up the memory. */
export const maxObjectBytes = 32 * 1024 * 1024;

/**
 * Time that a call may take without progress, in milliseconds: less than BFFs wait for a node. Electing a new leader
 * after a server has failed takes a few seconds.
 */
export const callMs = 8_000;
/**
 * The most transferred bytes that extend a call's time limit: the largest object, its retries, and the transfers that
 * are ahead in the queue.
 */
export const maxCallBytes = 4 * maxObjectBytes;
