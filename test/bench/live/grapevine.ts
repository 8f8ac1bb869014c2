import { once } from 'node:events';
import { WebSocket } from 'ws';
import { manySubscribers } from '../../../cli/src/load/target/many-subscribers.ts';
import { type ClusterOptions, startCluster, stopCluster } from '../../e2e/cluster.ts';
import { userTokens } from '../../fixtures/user-tokens.ts';
import { type LiveServer, post } from './live-server.ts';

const query =
  'subscription ($topic: String!) { messageAdded(topic: $topic) { message { id topic author createdAt body } consistencyToken } }';

/** The default cluster. All clients have one address, so the limits for an address are lifted. */
export async function startGrapevine(
  dataDir: string,
  sockets: number,
  options: Pick<ClusterOptions, 'checkout' | 'environment'> = {},
): Promise<LiveServer> {
  const rate = JSON.stringify({ perSecond: 1_000_000, burst: 1_000_000 });
  const environment = {
    ...manySubscribers(sockets),
    GRAPEVINE_GATEWAY__RATE_LIMIT__ADDRESS: rate,
    ...options.environment,
  };
  const cluster = await startCluster({ ...options, dataDir, environment });
  const tokenOf = await userTokens(dataDir, 'room');
  const headers = { authorization: `Bearer ${cluster.tokens.mobile}`, 'content-type': 'application/json' };
  return {
    pids: [cluster.supervisorPid],
    async subscribe(user, topics) {
      const protocols = ['graphql-transport-ws', `bearer.${await tokenOf(user)}`];
      const socket = new WebSocket(`${cluster.gateway.replace('http', 'ws')}/web/graphql`, protocols);
      const send = (message: object): void => socket.send(JSON.stringify(message));
      await once(socket, 'open');
      send({ type: 'connection_init' });
      await once(socket, 'message');
      for (const [id, topic] of topics.entries()) {
        send({ id: String(id), type: 'subscribe', payload: { query, variables: { topic } } });
      }
      send({ type: 'ping' });
      await once(socket, 'message');
      return socket;
    },
    publish: (topic, body) =>
      post(
        `${cluster.gateway}/mobile/v1/topics/${encodeURIComponent(topic)}/messages`,
        JSON.stringify({ body }),
        headers,
      ),
    [Symbol.asyncDispose]: () => stopCluster(cluster),
  };
}
