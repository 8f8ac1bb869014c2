import type { User } from 'grapevine/client';
import { useGrapevine } from 'grapevine/react';
import { useEffect, useRef, useSyncExternalStore } from 'react';
import { readTopic } from '../topics.ts';

/**
 * Time between two saves, in milliseconds. Without it, each message of a room would cause one write for each reader.
 */
const saveMs = 2_000;

/** Saves how far the user has read, for the unread counts on all their devices. A hidden tab reads nothing. */
export function useMarkAsRead(user: User, room: string, position: string | undefined): void {
  const grapevine = useGrapevine();
  const topic = readTopic(user);
  const isHidden = useSyncExternalStore(watchVisibility, () => document.hidden);
  const unsaved = useRef<string>(undefined);
  useEffect(() => {
    if (!isHidden) unsaved.current = position;
  }, [position, isHidden]);

  useEffect(() => {
    function save() {
      // If this fails, some messages count as unread until the next save.
      if (unsaved.current) grapevine.publish(topic, unsaved.current, { key: room }).catch(console.warn);
      unsaved.current = undefined;
    }
    const timer = setInterval(save, saveMs);
    return () => {
      clearInterval(timer);
      save();
    };
  }, [grapevine, topic, room]);
}

function watchVisibility(onChange: () => void): () => void {
  document.addEventListener('visibilitychange', onChange);
  return () => document.removeEventListener('visibilitychange', onChange);
}
