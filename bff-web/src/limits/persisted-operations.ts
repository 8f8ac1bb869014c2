import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import {
  failingDocuments,
  documents as libraryDocuments,
  placedDocuments,
} from '@grapevine/client/documents/documents.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { decodeText } from '@grapevine/shared/files/decode-text.ts';
import { parse, print } from 'graphql';
import type { GraphQLParams, Plugin } from 'graphql-yoga';
import { LRUCache } from 'lru-cache';
import { z } from 'zod';

/** Number of documents that clients can register. */
const maxRegistered = 1_000;
/** Longest document to register, in characters. Together with `maxRegistered`, this limits the memory to 32 MiB. */
const maxCharacters = 16_384;

const hashSchema = z.string().regex(/^[0-9a-f]{64}$/, 'expected a SHA-256 in 64 lower-case hexadecimal digits');
const fileSchema = z.record(hashSchema, z.string());
const referenceSchema = z.looseObject({ version: z.literal(1), sha256Hash: hashSchema });

/** Adds the document to HTTP requests that name it by its hash. */
export function usePersistedOperations(persisted: PersistedOperations): Plugin {
  return { onParams: ({ params, setParams }) => setParams(persisted.resolve(params)) };
}

/**
 * Documents that clients identify by their SHA-256 instead of sending them. They come from a file, which is created
 * when the clients are built, or clients register them by sending a document once with its hash (automatic persisted
 * queries).
 */
export class PersistedOperations {
  readonly #fixed: ReadonlyMap<string, string>;
  readonly #allowedTexts: ReadonlySet<string>;
  readonly #only: boolean;
  readonly #registered = new LRUCache<string, string>({ max: maxRegistered });

  /**
   * With `only`, no documents except the documents of the file and of the client library may be executed. Throws
   * `CONFIG_INVALID` for an invalid file.
   */
  constructor({ file, only }: { readonly file?: string | undefined; readonly only: boolean }) {
    this.#fixed = file === undefined ? new Map() : readDocuments(file);
    this.#allowedTexts = new Set([
      ...this.#fixed.values(),
      ...Object.values(libraryDocuments),
      ...Object.values(placedDocuments()),
      ...failingDocuments(),
      // `grapevine/apollo` sends this document through Apollo Client, which prints it in the standard form.
      print(parse(libraryDocuments.present)),
    ]);
    this.#only = only;
  }

  /**
   * Returns `request`, whose members need not be validated yet, with the document for its hash. Throws
   * `PERSISTED_QUERY_NOT_FOUND` for an unknown hash, `OPERATION_NOT_ALLOWED` for a document that is not allowed, and
   * `BAD_REQUEST` for a malformed hash or a hash that does not match the document.
   */
  resolve(request: GraphQLParams): GraphQLParams {
    const named: unknown = request.extensions?.['persistedQuery'];
    if (named === undefined) return this.#allowed(request);
    const reference = referenceSchema.safeParse(named);
    if (!reference.success) {
      throw new GrapevineError(
        'BAD_REQUEST',
        'Expected persistedQuery to be {"version": 1, "sha256Hash": <64 hexadecimal digits>}.',
      );
    }
    return this.#allowed({ ...request, query: this.#find(reference.data.sha256Hash, request.query) });
  }

  #find(sha256: string, sent: unknown): string {
    const known = this.#fixed.get(sha256) ?? this.#registered.get(sha256);
    if (typeof sent !== 'string' || sent === '') {
      if (known !== undefined) return known;
      // Clients depend on this exact message.
      throw new GrapevineError('PERSISTED_QUERY_NOT_FOUND', 'PersistedQueryNotFound');
    }
    if (hash('sha256', sent, 'hex') !== sha256) {
      throw new GrapevineError('BAD_REQUEST', 'The hash does not match the document in the request.');
    }
    if (known === undefined && sent.length <= maxCharacters && !this.#only) this.#registered.set(sha256, sent);
    return sent;
  }

  #allowed(request: GraphQLParams): GraphQLParams {
    const { query } = request;
    if (!this.#only || typeof query !== 'string' || this.#allowedTexts.has(query)) return request;
    throw new GrapevineError(
      'OPERATION_NOT_ALLOWED',
      'This server executes only persisted operations from its operator’s list.',
    );
  }
}

function readDocuments(path: string): ReadonlyMap<string, string> {
  try {
    const documents = Object.entries(fileSchema.parse(JSON.parse(decodeText(readFileSync(path)))));
    for (const [sha256, text] of documents) {
      if (hash('sha256', text, 'hex') !== sha256) throw new Error(`${sha256} is not the SHA-256 of its document`);
    }
    return new Map(documents);
  } catch (error) {
    const why = error instanceof z.ZodError ? z.prettifyError(error) : (error as Error).message;
    throw new GrapevineError('CONFIG_INVALID', `Expected ${path} to be JSON of documents by their SHA-256; ${why}.`);
  }
}
