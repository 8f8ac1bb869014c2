import type { Job } from '@grapevine/client/connect.ts';

/**
 * The system or topic to which an outgoing route copies messages. Calls fail if it does not respond in time, and the
 * next call connects again.
 */
export interface Target {
  /**
   * Whether the stream is one of these locations. A stream that was replaced has another name, also while the
   * connection stayed open.
   */
  isAmong(places: readonly string[]): Promise<boolean>;
  /**
   * Resolves when the system has confirmed that it stored the message. Repeating the call stores nothing twice. Throws
   * `UnsupportedMessage` if no retry can succeed. `path`: the locations that the message has passed. `route`: the
   * route's name.
   */
  store(message: Job, path: readonly string[], route: string): Promise<void>;
  close(): Promise<void>;
}

/** The target cannot hold a message. */
export class UnsupportedMessage extends Error {
  override readonly name = 'UnsupportedMessage';
}
