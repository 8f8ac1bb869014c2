import type { User } from 'grapevine/client';
import { useSignals } from 'grapevine/react';
import { useRef, useState } from 'react';
import { nameOf } from '../person.tsx';

/** Signals can be lost, so typists repeat theirs, and the others forget it after a while. In milliseconds. */
const repeatMs = 2_000;
const forgetMs = 5_000;

/** Who else is typing in a topic, and a function to say whether this user is. */
export function useTyping(topic: string, user: User) {
  const [typists, setTypists] = useState<readonly { author: string }[]>([]);
  const { send } = useSignals<boolean>(topic, ({ author, body: isTyping }) => {
    if (author === user.id) return;
    const typist = { author };
    setTypists((all) => [...all.filter((one) => one.author !== author), ...(isTyping ? [typist] : [])]);
    setTimeout(() => setTypists((all) => all.filter((one) => one !== typist)), forgetMs);
  });

  const announcedMs = useRef(0);
  function announce(isTyping: boolean): void {
    if (isTyping && Date.now() - announcedMs.current < repeatMs) return;
    announcedMs.current = isTyping ? Date.now() : 0;
    send(isTyping);
  }

  return { typists: typists.map(({ author }) => nameOf(author)).sort(), announce };
}
