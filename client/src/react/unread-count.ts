import type { Grapevine } from '../connect.ts';
import { ErasedIds } from './erased-ids.ts';
import { isEdit, nameOf } from './message-list.ts';
import type { Follow } from './store.ts';

/** A badge has room for two digits, and each counted message has to be downloaded. */
const maxCount = 99;

/** The consistency token that covers no message. */
const beginning = 'AQAA';

export interface UnreadOptions {
  /** A saved `position` of `useMessages`. Without it, all messages are unread. */
  readonly since?: string | undefined;
  /** The user, such as `user.id`, whose own messages do not count. */
  readonly reader?: string | undefined;
}

export interface UnreadCount {
  /** At most 99. */
  readonly count: number;
  /** False if there are more. */
  readonly exact: boolean;
}

/** Counts the messages of a subscription, because the count of a node includes edits, ended keys and the reader's own messages. */
export function followUnread(
  client: Grapevine,
  topic: string,
  { since = beginning, reader }: UnreadOptions,
): Follow<UnreadCount> {
  return async (show, signal) => {
    /** By the name of each unread message, the id of its first version. */
    const unread = new Map<string, string>();
    const erased = new ErasedIds();
    const erasures = client.erasures(topic, { signal });
    let position = since;
    let shown = 0;
    let resume = (): void => undefined;

    function report(): void {
      if (unread.size === shown) return;
      shown = unread.size;
      show({ count: Math.min(shown, maxCount), exact: shown <= maxCount });
    }

    /** Returns false if the subscription has ended before the limit. */
    async function countUpToLimit(): Promise<boolean> {
      for await (const message of client.subscribe(topic, { since: position, signal })) {
        position = message.consistencyToken;
        const name = nameOf(message);
        const isNew = !isEdit(message) && !unread.has(name) && !erased.has(message.id);
        if (message.endsKey) unread.delete(name);
        else if (isNew && message.author !== reader) unread.set(name, message.id);
        report();
        if (unread.size > maxCount) return true;
      }
      return false;
    }

    /** Has no subscription at the limit, and continues when an erasure has lowered the count. */
    async function followMessages(): Promise<void> {
      await erasures.ready;
      while (await countUpToLimit()) {
        await new Promise<void>((resolve) => {
          resume = resolve;
          if (unread.size <= maxCount) resolve();
        });
      }
    }

    async function followErasures(): Promise<void> {
      for await (const { id } of erasures) {
        erased.add(id);
        for (const [name, firstId] of unread) if (firstId === id) unread.delete(name);
        report();
        if (unread.size <= maxCount) resume();
      }
    }

    await Promise.all([followMessages(), followErasures()]);
  };
}
