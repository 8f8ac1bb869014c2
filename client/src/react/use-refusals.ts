import { useCallback, useEffect, useMemo, useState } from 'react';
import type { Outbox } from '../connect.ts';
import { type WaitingMessage, writeHeader } from './message-list.ts';

/** A user does not look through more, and each can be as large as a picture. */
const maxRefused = 100;

export interface Refusals {
  /** Of all topics, oldest first. */
  readonly refused: readonly WaitingMessage[];
  readonly dismiss: (refused: WaitingMessage) => void;
}

/** The writes of `useMessages` that an outbox has found refused. The provider keeps them, because the user may have left their topic by then. */
export function useRefusals(outbox: Outbox | undefined): Refusals {
  const [refused, setRefused] = useState<readonly WaitingMessage[]>([]);
  useEffect(() => {
    const stop = outbox?.watch(({ state, message, error }) => {
      if (state !== 'refused' || message.headers[writeHeader] !== message.idempotencyKey) return;
      setRefused((all) => [...all, { ...message, error }].slice(-maxRefused));
    });
    return () => {
      stop?.();
      // Another outbox can be that of another account.
      setRefused((all) => (all.length === 0 ? all : []));
    };
  }, [outbox]);
  const dismiss = useCallback((write: WaitingMessage) => setRefused((all) => all.filter((one) => one !== write)), []);
  return useMemo(() => ({ refused, dismiss }), [refused, dismiss]);
}
