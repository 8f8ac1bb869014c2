import { type Heartbeat, startHeartbeat } from '../transport/heartbeat.ts';
import type { Socket } from '../transport/live-connection.ts';
import { SilenceLimit } from '../transport/silence-limit.ts';
import { whenAwake } from '../transport/waking.ts';
import type { SocketClient } from './link-types.ts';

/**
 * Gives each connection of a graphql-ws client the library's heartbeat. graphql-ws by itself notices only a closed
 * connection, not a silent one.
 */
export function closeWhenSilent(client: SocketClient): void {
  const silence = new SilenceLimit();
  let heartbeat: Heartbeat | undefined;
  let ended = new AbortController();
  const end = (): void => {
    heartbeat?.stop();
    ended.abort();
  };
  // Without a socket, the heartbeat only limits the time to connect.
  const start = (socket?: Socket): void => {
    end();
    ended = new AbortController();
    const ping = (): void => void (socket?.readyState === 1 && socket.send('{"type":"ping"}'));
    heartbeat = startHeartbeat(silence, ping, () => client.terminate?.());
    whenAwake(() => heartbeat?.check(), ended.signal);
  };
  client.on?.('connecting', () => start());
  client.on?.('connected', (socket) => start(socket as Socket));
  client.on?.('message', () => heartbeat?.heard());
  for (const event of ['closed', 'error']) client.on?.(event, end);
}
