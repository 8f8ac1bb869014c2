import { catalogue } from '@grapevine/shared/errors/catalogue.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

export const errorPageHeaders = [
  'content-type',
  'text/html; charset=utf-8',
  'content-security-policy',
  "default-src 'none'; style-src 'unsafe-inline'",
];

/** Returns the page for a person whose browser could not sign in. */
export function errorPage({ code, message }: GrapevineError, requestId: string): string {
  const title = escaped(catalogue[code].title);
  return `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}</title>
<style>
  :root { color-scheme: light dark; font: 1rem/1.5 system-ui, sans-serif }
  body { max-width: 36rem; margin: 15vh auto; padding: 0 1rem; overflow-wrap: anywhere }
  h1 { font-size: 1.5rem }
  a + a { margin-left: 1.5rem }
</style>
<h1>${title}</h1>
<p>${escaped(message)}</p>
<p><a href="/auth/login">Sign in again</a><a href="/">Start page</a></p>
<p><small>Error <code>${code}</code>, request <code>${escaped(requestId)}</code></small></p>
</html>
`;
}

function escaped(text: string): string {
  return text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}
