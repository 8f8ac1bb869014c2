/** Makes a program of the examples in the reference of the library, so that a compiler can check them. */

/**
 * What the examples take for granted, besides the functions and classes of the library. The double quotes keep the
 * check of dependencies from taking these imports for this file's.
 */
const surroundings = `
import type * as Client from "grapevine/client";
import type { Encryption } from "grapevine/encryption";
import type { TestServer } from "grapevine/testing";
import type { AuditReport, AuditSource } from "grapevine/verifier";
import { randomBytes } from "node:crypto";
import { after } from "node:test";
import { ApolloLink, Observable } from "@apollo/client";
import { subscriptionExchange } from "@urql/core";
import { createClient } from "graphql-ws";
declare const grapevine: Grapevine, outbox: Client.Outbox, presence: Client.Presence<{ status: string }>;
declare const queue: Client.Queue, job: Client.JobHandle, letter: Client.DeadLetter, user: Client.User;
declare const message: Client.Message, page: Client.Page, copies: Map<string, Client.Message>, order: object;
declare const head: Client.LogHead, older: Client.LogHead, newer: Client.LogHead;
declare const source: AuditSource, lastReport: AuditReport | undefined;
declare const sent: SentMessages, received: ReceivedMessages;
declare const sealed: Encryption, server: TestServer, request: Request, response: Response;
declare const id: string, token: string, keyInBase64: string, stack: string, evidence: string, lastReadPosition: string;
declare const httpLink: ApolloLink, connectionParams: Record<string, string>;
declare const AppState: { addEventListener(type: 'change', listener: (state: string) => void): void };
declare function App(): null;
declare function fetchToken(): Promise<string>;
declare function isPaid(orderId: number): Promise<boolean>;
declare function printInvoice(orderId: number): Promise<string>;
declare function save(name: string, text: string): Promise<void>;
declare function show(...values: unknown[]): void;`;

/** Returns the code of the examples in a part of docs/reference/library.md. */
export function examplesIn(text: string): string[] {
  return [...text.matchAll(/^Example:\n\n```tsx?\n(.*?)\n```$/gms)].map(([, code = '']) => code);
}

/** Returns TypeScript with JSX: a function for each example of the page. */
export function examplesProgram(page: string): string {
  // Two modules export `topicSegment`, which can be imported only once.
  const modules = new Map<string, string>();
  for (const section of page.split(/^## /m).slice(1)) {
    const [, module = ''] = section.split('`');
    const lists = section.match(/^\*\*(Functions|Classes|Errors):.*/gm) ?? [];
    for (const [, name = ''] of lists.join().matchAll(/`(\w+)`/g)) modules.set(name, module);
  }
  const imports = [...modules].map(([name, module]) => `import { ${name} } from '${module}';`);
  return [...imports, surroundings, ...examplesIn(page).map((code) => `async () => {\n${code}\n};`)].join('\n');
}
