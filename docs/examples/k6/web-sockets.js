// k6 run -e TOKEN=$TOKEN web-sockets.js
// Each user subscribes to a topic of its own on a WebSocket, publishes ten messages to it, and must get all of them.
import { check, sleep } from 'k6';
import http from 'k6/http';
import { Trend } from 'k6/metrics';
import ws from 'k6/ws';

const { GATEWAY = 'http://127.0.0.1:8080', TOKEN, TOPIC = 'load/k6', USERS = 50, SECONDS = 30 } = __ENV;
const count = 10;
const deliveryMs = new Trend('delivery_ms', true);
const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
const subscription =
  'subscription ($topic: String!, $since: String) { messageAdded(topic: $topic, since: $since) { message { body } } }';

export const options = {
  vus: Number(USERS),
  duration: `${SECONDS}s`,
  // A failed subscription is a message on a healthy socket, so only the checks see it.
  thresholds: { checks: ['rate==1'], delivery_ms: ['p(99)<200'] },
};

export default function () {
  const received = new Set();
  try {
    follow(`${TOPIC}/${__VU}`, received);
  } finally {
    // Also after an exception, which would not fail the run by itself.
    if (!check(received, { 'got every message': ({ size }) => size === count })) sleep(1);
  }
}

function follow(topic, received) {
  // The subscription starts after this message, so it misses nothing while it is set up.
  const since = publish(topic, 'start');
  const parameters = { headers: { 'sec-websocket-protocol': 'graphql-transport-ws' } };
  ws.connect(`${GATEWAY.replace('http', 'ws')}/web/graphql`, parameters, (socket) => {
    const send = (message) => socket.send(JSON.stringify(message));
    let sent = 0;
    socket.on('open', () => send({ type: 'connection_init', payload: { authorization: headers.authorization } }));
    socket.on('message', (text) => {
      const { type, payload } = JSON.parse(text);
      if (type === 'ping') send({ type: 'pong' });
      else if (type === 'connection_ack') {
        send({ type: 'subscribe', id: '1', payload: { query: subscription, variables: { topic, since } } });
        socket.setInterval(() => sent++ < count && publish(topic, `${sent} ${Date.now()}`), 100);
      } else if (type === 'next' && payload.errors === undefined) {
        const [number, sentMs] = payload.data.messageAdded.message.body.split(' ');
        deliveryMs.add(Date.now() - Number(sentMs));
        if (received.add(number).size === count) socket.close();
      } else if (type !== 'pong') {
        console.error(text);
        socket.close();
      }
    });
    socket.setTimeout(() => socket.close(), 20_000);
  });
}

/** Returns the consistency token of the message, and throws if the mutation fails. */
function publish(topic, body) {
  const query = 'mutation ($input: PublishInput!) { publish(input: $input) { consistencyToken } }';
  const request = JSON.stringify({ query, variables: { input: { topic, body } } });
  const response = http.post(`${GATEWAY}/web/graphql`, request, { headers });
  const token = response.status === 200 && response.json('data.publish.consistencyToken');
  if (!token) throw new Error(`cannot publish: ${response.error || response.body}`);
  return token;
}
