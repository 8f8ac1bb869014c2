/** Puts JSON Schemas into the form that code generators for Swift and Kotlin turn into usable types. */
import { isDeepStrictEqual } from 'node:util';

type Json = Readonly<Record<string, unknown>>;

/**
 * The names of the objects inside other schemas, with their locations. `Delta.items` is the field `items` of `Delta`,
 * or each item of that list. Without a name, generators make a type per location.
 */
const placesByName: Readonly<Record<string, readonly string[]>> = {
  Message: ['MessagePage.items', 'StatePage.items', 'Delta.items', 'TopicOverview.last'],
  TopicOverview: ['Overview.items'],
  Topic: ['TopicPage.items'],
  ReadPosition: ['ReadPositions.items', 'OverviewRequest.positions'],
  UnreadCount: ['UnreadCounts.items'],
  Head: ['Proof.head', 'Proof.erasure.head', 'Heads.items'],
  OutboxItem: ['Outbox.items'],
  OutboxResult: ['OutboxResults.results'],
  ItemError: ['OutboxResult.error'],
  Signal: ['Signals.items'],
  PresenceMember: ['Presence.members'],
  ViolatedSchema: ['Problem.schema'],
  SchemaInfo: ['SchemaList.items'],
  Group: ['GroupList.items'],
  Filter: ['Group.filter', 'GroupReport.filter'],
  FilterChange: ['GroupChanges.filter'],
  RateLimit: ['Group.rateLimit', 'GroupReport.rateLimit'],
  UnsettledMessage: ['GroupReport.unsettled'],
  DeadLetter: ['DeadLetterPage.items'],
  RefusedLetter: ['Redrive.refused'],
  Revocation: ['RevocationList.items'],
  AuditNode: ['AuditNodes.items'],
  NodeState: ['Consistency.nodes'],
  NodePair: ['Consistency.pairs'],
};

export function reference(name: string): Json {
  return { $ref: `#/components/schemas/${name}` };
}

/** Returns the schemas, and beside them the objects that they contained. Throws if two with one name differ. */
export function withNamedParts(schemas: ReadonlyMap<string, Json>): Json {
  const named = new Map<string, Json>();

  function add(name: string, schema: Json): void {
    const made = withReferences(schema, name);
    if (!isDeepStrictEqual(named.getOrInsert(name, made), made)) throw new Error(`Two schemas are called ${name}.`);
  }

  function partAt(place: string, schema: Json): Json {
    const name = Object.keys(placesByName).find((one) => placesByName[one]?.includes(place));
    if (name === undefined || schema['type'] !== 'object') return withReferences(withNullAsType(schema), place);
    const { description, ...object } = schema;
    add(name, object);
    return { ...reference(name), ...(description !== undefined && { description }) };
  }

  function withReferences(schema: Json, place: string): Json {
    const { properties, items } = schema as { properties?: Record<string, Json>; items?: Json };
    const fields = Object.entries(properties ?? {}).map(([field, one]) => [field, partAt(`${place}.${field}`, one)]);
    return {
      ...schema,
      ...(properties && { properties: Object.fromEntries(fields) }),
      ...(items && { items: partAt(place, items) }),
    };
  }

  for (const [name, schema] of schemas) add(name, schema);
  return Object.fromEntries(named);
}

/**
 * Writes `anyOf: [{type: string}, {type: null}]` as `type: [string, null]`. swift-openapi-generator leaves out a field
 * of the first form. A `$ref` cannot be written in the second form, so nullable objects stay inline, without a name.
 */
function withNullAsType(schema: Json): Json {
  const { anyOf, ...rest } = schema as { anyOf?: Json[] };
  const [value, other] = anyOf ?? [];
  if (anyOf?.length !== 2 || value === undefined || other?.['type'] !== 'null') return schema;
  return { ...value, ...rest, type: [value['type'], 'null'] };
}
