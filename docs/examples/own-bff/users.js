// In place of your user service: it returns the display names for a list of ids.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';

const { PORT = 3001 } = process.env;
const names = new Map([
  ['ada', 'Ada Lovelace'],
  ['grace', 'Grace Hopper'],
]);

createServer(async (request, response) => {
  const ids = await json(request).catch(() => undefined);
  if (!Array.isArray(ids)) return response.writeHead(400).end();
  console.log(`Asked for ${ids.join(', ')}.`);
  response.end(JSON.stringify(ids.map((id) => names.get(id) ?? null)));
}).listen(PORT, '127.0.0.1', () => console.log(`The user service listens on port ${PORT}.`));
