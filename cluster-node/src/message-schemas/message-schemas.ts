import { isJsonType } from '@grapevine/shared/contracts/messages/json-type.ts';
import type { Draft } from '@grapevine/shared/contracts/messages/message.ts';
import type {
  JsonSchema,
  SetSchemaRequest,
  SetSchemaResponse,
} from '@grapevine/shared/contracts/messages/message-schema.ts';
import { sealedType } from '@grapevine/shared/contracts/messages/sealed-type.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { LRUCache } from 'lru-cache';
import type { EntryDraft } from '../log/entry-draft.ts';
import type { PublishOutcome, WriteConcern } from '../publishing/publisher.ts';
import { schemaChangeIn, schemaRecord } from '../views/records/schema-record.ts';
import type { SchemaVersion, TopicSchemas } from '../views/records/topic-schemas.ts';
import type { CheckBudgets } from './check-budgets.ts';
import type { Validator } from './compile-schema.ts';
import type { Mismatch } from './mismatch.ts';

/**
 * The most topic patterns that can have a schema. Each node keeps all schemas in memory: 64 MiB if all have the maximum
 * length.
 */
const maxSchemas = 1_000;
/** Validators in memory. A validator with many patterns takes megabytes. */
const maxValidators = 200;

/** The validator and its library for patterns. Only nodes of clusters with schemas load them, to save memory. */
type Compiler = typeof import('./compiler.ts');

/** Checks messages against the schemas of their topics, and changes schemas. */
export class MessageSchemas {
  readonly #schemas: TopicSchemas;
  readonly #budgets: CheckBudgets;
  readonly #write: (record: EntryDraft, concern: WriteConcern) => Promise<PublishOutcome>;
  /**
   * The validators are not keyed by the positions of their records: after a fork was resolved, another schema can be at
   * the same position.
   */
  readonly #validators = new LRUCache<SchemaVersion, Validator>({ max: maxValidators });
  /** Messages that did not match. */
  mismatches = 0;
  #compiler: Compiler | undefined;
  #loading: Promise<Compiler> | undefined;

  constructor(
    schemas: TopicSchemas,
    write: (record: EntryDraft, concern: WriteConcern) => Promise<PublishOutcome>,
    budgets: CheckBudgets,
  ) {
    this.#schemas = schemas;
    this.#budgets = budgets;
    this.#write = write;
    schemas.onChange(() => this.#prepare());
    this.#prepare();
  }

  /** Resolves once messages can be checked. Undefined if they can already, which is always the case without schemas. */
  get loading(): Promise<unknown> | undefined {
    return this.#compiler === undefined ? this.#loading : undefined;
  }

  /** All current schemas, in byte order of their patterns. */
  all(): readonly SchemaVersion[] {
    return this.#schemas.all();
  }

  /** The current schema for a pattern, or the one that applies to a topic. */
  find(pattern: string): SchemaVersion | undefined {
    if (!pattern.endsWith('*')) return this.#schemas.of(pattern);
    const newest = this.#schemas.newest(pattern);
    return newest?.schema === undefined ? undefined : newest;
  }

  /** Call it once before the checks of a request. See `CheckBudgets.require`. */
  requireBudget(identity: Identity): void {
    this.#budgets.require(identity);
  }

  /**
   * Throws `SCHEMA_MISMATCH` if a schema applies to the message and its body does not match. Call it when nothing is
   * `loading`.
   */
  requireMatch(message: Draft, principal: string): void {
    const applied = this.#appliedTo(message);
    if (applied === undefined) return;
    this.requireMatchWith(applied, message.body, principal);
    if (isReadAsBytes(message)) this.#refuse(applied, { pointer: '', reason: 'must be JSON, not bytes in base64' });
  }

  /**
   * Returns a message with the content type under which it is stored. Under a schema, that is a type of JSON: readers
   * would read `{"title":"Paint"}` with the type `text/plain` as a string, although the schema demands an object.
   */
  withStoredType(message: Draft): Draft {
    if (this.#appliedTo(message) === undefined || isJsonType(message.contentType) || isSealed(message)) return message;
    return { ...message, contentType: 'application/json' };
  }

  /** Throws `SCHEMA_MISMATCH` if the body does not match this schema. Call it when nothing is `loading`. */
  requireMatchWith(schema: SchemaVersion, body: string, principal: string): void {
    const validator = this.#validatorOf(schema);
    const charge = (steps: number): void => this.#budgets.charge(principal, steps, body.length);
    const mismatch = mismatchIn(body, (value) => validator(value, charge));
    if (mismatch !== undefined) this.#refuse(schema, mismatch);
  }

  /** Sets or removes a schema; see `setSchemaRequestSchema`. Throws `NOT_FOUND` if there is none to remove. */
  async set(requester: string, request: SetSchemaRequest): Promise<SetSchemaResponse> {
    const { pattern, schema: sent, force, ...concern } = request;
    const schema = sent === undefined ? undefined : asStored(pattern, sent);
    const compiler = await this.#load();
    const warnings = schema === undefined ? [] : [...compiler.warningsOf(schema)];
    const newest = this.#schemas.newest(pattern);
    if (newest === undefined && schema === undefined) {
      throw new GrapevineError('NOT_FOUND', `There is no schema for ${pattern}.`);
    }
    if (newest !== undefined && compiler.areEqual(newest.schema, schema)) {
      const { version, origin, seq } = newest;
      return { version, heldBy: 1, token: encodeToken(new Map([[origin, seq + 1]])), warnings };
    }
    if (newest?.schema === undefined && this.#schemas.size >= maxSchemas) {
      throw new GrapevineError('SCHEMA_INVALID', `Expected at most ${maxSchemas} patterns with a schema.`);
    }
    if (!force) requireCompatible(compiler, newest?.schema, schema);
    const version = (newest?.version ?? 0) + 1;
    const change = { pattern, version, ...(schema === undefined ? {} : { schema }) };
    const { results, token } = await this.#write(schemaRecord(requester, change), concern);
    return { version, heldBy: Math.min(...results.map(({ heldBy }) => heldBy)), token, warnings };
  }

  #appliedTo({ topic, body, key }: Draft): SchemaVersion | undefined {
    // An empty body with a key says that what the key names has ended.
    return body === '' && key !== undefined ? undefined : this.#schemas.of(topic);
  }

  #refuse({ pattern, version }: SchemaVersion, { pointer, reason }: Mismatch): never {
    this.mismatches++;
    const detail = `${pointer === '' ? 'The body' : pointer} ${reason} (schema of ${pattern}, version ${version}).`;
    throw new GrapevineError('SCHEMA_MISMATCH', detail, {
      extensions: { pointer, reason, schema: { pattern, version } },
    });
  }

  /** Compiles current schemas before messages need them. */
  #prepare(): void {
    if (this.#schemas.size === 0) return;
    void this.#load().then(async () => {
      for (const schema of this.#schemas.all().slice(0, maxValidators)) {
        if (this.#validators.has(schema)) continue;
        this.#tryToCompile(schema);
        // Lets other work run between two schemas.
        await new Promise((resolve) => setImmediate(resolve));
      }
    });
  }

  #load(): Promise<Compiler> {
    this.#loading ??= import('./compiler.ts').then((compiler) => {
      this.#compiler = compiler;
      return compiler;
    });
    return this.#loading;
  }

  #validatorOf(schema: SchemaVersion): Validator {
    const validator = this.#validators.get(schema) ?? this.#tryToCompile(schema);
    if (validator === undefined) {
      const detail = `This node cannot check messages for ${schema.pattern}: a later release has written its schema.`;
      throw new GrapevineError('UNAVAILABLE', detail, { retryAfterSeconds: 1 });
    }
    return validator;
  }

  /** Returns undefined for a schema that only later releases support. It must not end this process. */
  #tryToCompile(version: SchemaVersion): Validator | undefined {
    try {
      const validator = this.#compiler?.compile(version.schema);
      if (validator === undefined) return undefined;
      this.#validators.set(version, validator);
      return validator;
    } catch {
      return undefined;
    }
  }
}

/** Returns a schema as nodes read it from its record, where 1e999 is null and the keyword `__proto__` is missing. */
function asStored(pattern: string, schema: JsonSchema): JsonSchema {
  return schemaChangeIn(schemaRecord('', { pattern, version: 1, schema }))?.schema ?? schema;
}

function requireCompatible(compiler: Compiler, current: JsonSchema | undefined, next: JsonSchema | undefined): void {
  if (current === undefined || next === undefined) return;
  const problem = compiler.incompatibility(current, next);
  if (problem === undefined) return;
  const { place, reason } = problem;
  const detail = `${place === '' ? 'The body' : place} ${reason}, although the current schema accepts it.`;
  throw new GrapevineError('SCHEMA_INCOMPATIBLE', detail, { extensions: { place, reason } });
}

/** An encrypted body is a JSON string, and readers recognise it by its content type (docs/how-to/encryption.md). */
function isSealed({ body, contentType }: Draft): boolean {
  return contentType === sealedType && body.startsWith('"');
}

/**
 * Whether readers would decode the body as base64 instead of JSON. A body such as `1234` or `true` is valid as both,
 * and the header `content-transfer-encoding` makes readers choose base64.
 */
function isReadAsBytes({ body, headers }: Draft): boolean {
  return headers['content-transfer-encoding']?.toLowerCase() === 'base64' && /^[\s\w+]+$/.test(body);
}

function mismatchIn(body: string, validator: Validator): Mismatch | undefined {
  let value: unknown;
  try {
    value = JSON.parse(body);
  } catch (error) {
    const reason = body.startsWith('\ufeff') ? 'it starts with a byte-order mark' : (error as SyntaxError).message;
    return { pointer: '', reason: `must be JSON: ${reason}` };
  }
  return validator(value);
}
