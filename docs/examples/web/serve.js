/** Serves the page without a build: `node serve.js`, with PORT for another port than 5180. */
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import process from 'node:process';

const files = {
  '/': ['text/html', './index.html'],
  '/page.js': ['text/javascript', './page.js'],
  // In Node, grapevine/client resolves to the build for Node. The one for browsers is beside it.
  '/client.js': ['text/javascript', new URL('client.js', import.meta.resolve('grapevine/client'))],
  '/verifier.js': ['text/javascript', import.meta.resolve('grapevine/verifier')],
};

const server = createServer(async (request, response) => {
  const [type, file] = files[request.url] ?? [];
  if (file === undefined) return response.writeHead(404).end();
  response.setHeader('content-type', `${type}; charset=utf-8`);
  response.end(await readFile(new URL(file, import.meta.url)));
});
server.listen(process.env.PORT ?? 5180, '127.0.0.1', () => {
  console.log(`http://127.0.0.1:${server.address().port}/#topic=hello&gateway=http://127.0.0.1:8080&token=`);
});
