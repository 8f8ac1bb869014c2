/**
 * A phone app in a terminal. It shows the messages of a topic and publishes every line that you type. Its state is in a
 * file: stop it or cut its connection at any time, and nothing is lost or repeated.
 *
 *   GRAPEVINE_TOKEN=… node phone.js orders/eu phone.json
 */
import process from 'node:process';
import { createInterface } from 'node:readline';
import { connect } from 'grapevine/client';
import { FileStorage } from './file-storage.js';

const [topic = 'hello', file = 'phone.json'] = process.argv.slice(2);
// In React Native: import storage from '@react-native-async-storage/async-storage'.
const storage = new FileStorage(file);

const grapevine = connect({
  url: process.env.GRAPEVINE_URL ?? 'http://127.0.0.1:8080',
  token: process.env.GRAPEVINE_TOKEN,
  onConnection: (error) => console.log(error ? `(offline: ${error.message})` : '(online)'),
});
const outbox = grapevine.outbox({
  storage,
  onRefused: ({ body, error }) => console.log(`(refused: ${body}: ${error.message})`),
});
createInterface({ input: process.stdin }).on('line', (text) => outbox.publish(topic, text));

const { shown, since } = JSON.parse(await storage.getItem(topic)) ?? { shown: [] };
for (const line of shown) console.log(line);
for await (const { author, body, consistencyToken } of grapevine.subscribe(topic, { since })) {
  shown.push(`${author}: ${body}`);
  // Both in one item: otherwise a message could be missing or appear twice after a restart.
  await storage.setItem(topic, JSON.stringify({ shown, since: consistencyToken }));
  console.log(shown.at(-1));
}
