import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { WebSocket } from 'ws';
import { startNginx } from '../proxies/nginx.ts';
import { childServer, post, type StartLiveServer } from './live-server.ts';

/** Where the set-up extracts the module to, unless Debian's package is installed. */
const extracted = fileURLToPath(new URL('../../../node_modules/.bin/ngx_nchan_module.so', import.meta.url));
const installed = '/usr/lib/nginx/modules/ngx_nchan_module.so';

/** nginx with Nchan, one channel for each topic. */
export const startNchan: StartLiveServer = async (directory, sockets) => {
  const lines = (port: number): string[] => [
    `server { listen 127.0.0.1:${port};`,
    '  location ~ ^/publish/(.+)$ { nchan_publisher; nchan_channel_id $1; }',
    '  location ~ ^/subscribe/(.+)$ { nchan_subscriber websocket; nchan_channel_id $1;',
    '    nchan_channel_id_split_delimiter ","; nchan_subscriber_first_message newest; }',
    '}',
  ];
  const modules = [existsSync(extracted) ? extracted : installed];
  const { port, child } = await startNginx('Nchan', directory, lines, { modules, connections: sockets + 1_024 });
  return {
    ...childServer(child),
    async subscribe(_user, topics) {
      const socket = new WebSocket(`ws://127.0.0.1:${port}/subscribe/${topics.join(',')}`);
      await once(socket, 'open');
      return socket;
    },
    publish: (topic, body) => post(`http://127.0.0.1:${port}/publish/${topic}`, body),
  };
};
