import { startExpress } from './express.ts';
import { startDecodingProxy, startFlask, startHttpServer, startNginx, startTomcat } from './programs.ts';
import type { RealServer } from './real-server.ts';

/** Each function starts a server that keeps its files in `folder`. */
export const allServers: Readonly<Record<string, (folder: string) => Promise<RealServer>>> = {
  express: startExpress,
  flask: startFlask,
  'http-server': startHttpServer,
  nginx: startNginx,
  'decoding-proxy': startDecodingProxy,
  tomcat: startTomcat,
};
