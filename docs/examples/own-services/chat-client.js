// Says something by each transport of socket.io. The same options work in a browser.
import process from 'node:process';
import { io } from 'socket.io-client';

const { GATEWAY = 'http://127.0.0.1:8080', TOKEN } = process.env;

// The second list is socket.io's default: it begins with long polling, and upgrades to a WebSocket.
for (const transports of [['polling'], ['polling', 'websocket']]) {
  const socket = io(GATEWAY, {
    transports,
    // Sends the cookie that leads back to the same instance.
    withCredentials: true,
    extraHeaders: { authorization: `Bearer ${TOKEN}` },
    // Browsers cannot set headers on a WebSocket, so the token is a subprotocol there.
    protocols: ['chat', `bearer.${TOKEN}`],
  });
  socket.on('connect_error', (error) => {
    throw error;
  });
  const { engine } = socket.io;
  if (transports.includes('websocket')) await new Promise((resolve) => engine.once('upgrade', resolve));
  console.log(`${engine.transport.name}: ${await socket.emitWithAck('say', 'hello')}`);
  socket.close();
}
