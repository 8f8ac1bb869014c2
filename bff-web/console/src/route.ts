import { useLayoutEffect, useState } from 'preact/hooks';

/** A page of the console, from the fragment of the URL. */
export type Route =
  | { readonly page: 'overview' }
  | { readonly page: 'node'; readonly name: string }
  | { readonly page: 'gateway' }
  | { readonly page: 'topics' }
  | { readonly page: 'topic'; readonly name: string }
  | { readonly page: 'message'; readonly id: string }
  | { readonly page: 'queues' }
  | { readonly page: 'queue'; readonly name: string }
  | { readonly page: 'job'; readonly group: string; readonly id: string }
  | { readonly page: 'schemas' }
  | { readonly page: 'limits' }
  | { readonly page: 'revocations' }
  | { readonly page: 'compare'; readonly a: string | undefined; readonly b: string | undefined };

export const links = {
  overview: '#/',
  gateway: '#/gateway',
  topics: '#/topics',
  queues: '#/queues',
  schemas: '#/schemas',
  limits: '#/limits',
  revocations: '#/revocations',
  compare: '#/compare',
  node: (name: string) => `#/nodes/${encodeURIComponent(name)}`,
  topic: (name: string) => `#/topics/${encodeURIComponent(name)}`,
  queue: (name: string) => `#/queues/${encodeURIComponent(name)}`,
  job: (group: string, id: string) => `#/jobs/${encodeURIComponent(group)}/${encodeURIComponent(id)}`,
  message: (id: string) => `#/messages/${encodeURIComponent(id)}`,
  pair: (a: string, b: string) => `#/compare/${encodeURIComponent(a)}/${encodeURIComponent(b)}`,
  /** The build converts the manual's page to an HTML page beside the console. */
  runbook: (inManual: string) => `runbooks.html${inManual.slice(inManual.indexOf('#'))}`,
};

export function routeOf(hash: string): Route {
  const [kind = '', ...parts] = hash.replace(/^#\/?/, '').split('/').map(decoded);
  const [first, second] = parts;
  // The slashes of a name that was typed are not encoded.
  const name = parts.join('/');
  if (kind === 'nodes' && first !== undefined) return { page: 'node', name: first };
  if (kind === 'gateway') return { page: 'gateway' };
  if (kind === 'topics') return name === '' ? { page: 'topics' } : { page: 'topic', name };
  if (kind === 'messages' && first !== undefined) return { page: 'message', id: first };
  if (kind === 'queues') return name === '' ? { page: 'queues' } : { page: 'queue', name };
  if (kind === 'jobs' && first !== undefined && second !== undefined) return { page: 'job', group: first, id: second };
  if (kind === 'schemas') return { page: 'schemas' };
  if (kind === 'limits') return { page: 'limits' };
  if (kind === 'revocations') return { page: 'revocations' };
  if (kind === 'compare') return { page: 'compare', a: first, b: second };
  return { page: 'overview' };
}

export function useRoute(): Route {
  const [route, setRoute] = useState(() => routeOf(location.hash));
  // A plain effect would start to listen only after the page is painted, and miss a change until then.
  useLayoutEffect(() => {
    const follow = (): void => setRoute(routeOf(location.hash));
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  return route;
}

/** Decodes a part of the fragment, which may be malformed. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
