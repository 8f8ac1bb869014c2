import { catalogue, type ErrorDefinition } from '@grapevine/shared/errors/catalogue.ts';

const introduction = `# Errors

Every error that a service or command returns has one of these codes: in REST responses it is the problem document's \`code\` (RFC 9457),
in GraphQL responses \`extensions.code\`, and on the command line it is in brackets. Codes are never renamed or reused; messages may change.

Where the remedy is an empty directory, follow [Reset a node](../operations/recover-a-node.md#reset-a-node). For a missing scope of your own service, \`grapevine token\` takes \`--own-scope\` instead of \`--scope\`.

\`node tools/docs/main.ts\` generates this page from \`shared/src/errors/catalogue.ts\`.

| code | status | meaning | what to do | retryable |
| --- | --- | --- | --- | --- |
`;

/** The content of docs/reference/errors.md: the catalogue in its own order, by status. */
export function errorsPage(): string {
  const rows = Object.entries<ErrorDefinition>(catalogue).map(
    ([code, { status, title, remedy, retryable }]) =>
      `| \`${code}\` | ${status} | ${title} | ${remedy} | ${retryable ? 'yes' : 'no'} |`,
  );
  return `${introduction}${rows.join('\n')}\n`;
}
