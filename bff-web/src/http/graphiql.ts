import { readFile } from 'node:fs/promises';
import { preferredType } from '@grapevine/bff-core/graphql/accepted-types.ts';
import type { Middleware } from '@grapevine/bff-core/http/bff-server.ts';
import { clientHas, etagOf } from '@grapevine/bff-core/http/etag.ts';
import { compress, type Encoding, encodingFor } from '@grapevine/shared/http/compress.ts';

/** The page contains all of its scripts and styles. The policy allows requests to this server only. */
const policy = [
  "default-src 'none'",
  "script-src 'unsafe-inline' blob:",
  "style-src 'unsafe-inline'",
  'img-src data:',
  'font-src data:',
  'worker-src blob:',
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

/** Initial content of the editor: one operation of each kind. */
export const examples = `# Choose an operation to run.

query Topics {
  topics(first: 10) {
    edges { node { name count lastMessageAt } }
  }
}

query NewestMessages {
  messages(topic: "hello", last: 10) {
    edges { cursor node { id author body createdAt } }
    pageInfo { hasPreviousPage startCursor }
    consistencyToken
  }
}

mutation Publish {
  publish(input: { topic: "hello", body: "Hello from GraphiQL", acks: 2 }) {
    message { id origin seq }
    heldBy
    consistencyToken
  }
}

subscription Follow {
  messageAdded(topic: "hello") {
    message { author body }
    consistencyToken
  }
}
`;

/**
 * Serves GraphiQL to browsers that open the GraphQL URL. The page is static and needs no token, but its requests do.
 * The page has nine megabytes, mostly the editor. Each encoding is created once, at the first request for it.
 */
export function graphiqlPage(endpoint: string): Middleware {
  const pages = new Map<Encoding | undefined, Promise<Buffer>>();
  return async (request, response, next) => {
    if (preferredType(request.headers.accept ?? '', ['application/json', 'text/html']) !== 'text/html') return next();
    const encoding = encodingFor(request);
    const page = await pages.getOrInsertComputed(encoding, () => render(endpoint, encoding));
    const etag = etagOf(page);
    const headers = {
      etag,
      'content-security-policy': policy,
      'cache-control': 'no-cache',
      vary: 'accept, accept-encoding',
    };
    if (clientHas(request, etag)) return void response.writeHead(304, headers).end();
    if (encoding !== undefined) response.setHeader('content-encoding', encoding);
    response
      .writeHead(200, { ...headers, 'content-type': 'text/html; charset=utf-8', 'content-length': page.length })
      .end(page);
  };
}

async function render(endpoint: string, encoding: Encoding | undefined): Promise<Buffer> {
  // Loaded at the first request, not at every start.
  const { renderGraphiQL } = await import('@graphql-yoga/render-graphiql');
  const html = await renderGraphiQL({ endpoint, title: 'Grapevine GraphiQL', defaultQuery: examples });
  const signIn = await readFile(new URL('../../graphiql/sign-in.js', import.meta.url), 'utf8');
  const page = html.replace('<head>', () => `<head><script>${signIn}</script>`);
  return encoding === undefined ? Buffer.from(page) : compress(page, encoding);
}
