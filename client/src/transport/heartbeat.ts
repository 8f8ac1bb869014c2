import { pingMs, type SilenceLimit } from './silence-limit.ts';
import { checkMs } from './waking.ts';

export interface Heartbeat {
  /** Records that a message has arrived. */
  heard(): void;
  /** Pings the server. Unless it responds within `checkMs`, calls `onDead` and closes the connection. */
  check(onDead?: () => void): void;
  stop(): void;
}

/** Pings the server of one WebSocket until it is stopped, and calls `close` if the server stays silent. */
export function startHeartbeat(silence: SilenceLimit, ping: () => void, close: () => void): Heartbeat {
  // Counted in pings instead of by the clock, because timers of hidden pages and suspended machines run late.
  let openPings = 0;
  let checking: ReturnType<typeof setTimeout> | undefined;
  const pinging = setInterval(() => {
    if (openPings++ < silence.intervals) return ping();
    silence.exceeded();
    close();
  }, pingMs);
  return {
    heard() {
      openPings = 0;
      clearTimeout(checking);
      checking = undefined;
    },
    check(onDead) {
      if (checking === undefined) ping();
      checking ??= setTimeout(() => {
        onDead?.();
        close();
      }, checkMs);
    },
    stop() {
      clearInterval(pinging);
      clearTimeout(checking);
    },
  };
}
