import { hash } from 'node:crypto';
import { explorerScript } from './explorer-script.ts';

/**
 * RapiDoc adds the name of a scheme to "HTTP Bearer". Our scheme is called `bearer`, which generated clients depend on,
 * so only the page's copy of the document gets another name.
 */
const script = `document.querySelector('rapi-doc').addEventListener('before-render', ({ detail }) => {
  detail.spec.components.securitySchemes.bearer.name = 'token';
});
${explorerScript}`;

/** The page can run only its own script, and send requests only to this server. */
export const policy =
  `default-src 'none'; script-src 'sha256-${hash('sha256', script, 'base64')}'; style-src 'unsafe-inline'; ` +
  "img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/**
 * The API explorer. It contains its script, so that a gateway needs only one public route for it. `filter-operations`
 * hides the second form of each operation, which has a `~` in its path.
 */
export const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Grapevine for mobile clients</title>
<link rel="icon" href="data:,">
<body style="margin: 0; height: 100dvh">
<style>rapi-doc::part(section-overview) { margin-top: 1.5rem }</style>
<rapi-doc spec-url="openapi.json" filter-operations="!/**/*~*/**" render-style="view"
  theme="indigo" color-scheme="system" show-header="false" allow-server-selection="false"></rapi-doc>
<script type="module">${script}</script>
</html>
`;
