/** Invalid requests within the size limits, each built to cause as much work as possible. */

export interface Input {
  readonly what: string;
  readonly path: string;
  readonly body: string;
}

/** JSON values of just under 1 MiB, the size that every API accepts. */
export const values: Readonly<Record<string, string>> = {
  'many members': `{${repeat(80_000, (i) => `"k${i}":1`, ',')}}`,
  'a long list of numbers': `[${repeat(450_000, () => '1', ',')}]`,
  'a long list of objects': `[${repeat(300_000, () => '{}', ',')}]`,
  'a long list of texts': `[${repeat(300_000, () => '""', ',')}]`,
  'deep lists': `${'['.repeat(450_000)}${']'.repeat(450_000)}`,
  'deep objects': `${'{"a":'.repeat(150_000)}1${'}'.repeat(150_000)}`,
  'a long name': `{"${'k'.repeat(900_000)}":1}`,
  'a long text': `"${'\\u0000'.repeat(150_000)}"`,
};

export const graphqlPath = '/web/graphql';
const reading = 'query ($v: MessageFilter) { messages(topic: \\"a\\", filter: $v) { consistencyToken } }';
const publishing = 'mutation ($v: PublishInput!) { publish(input: $v) { heldBy } }';
const publishingAll = 'mutation ($v: [PublishInput!]!) { publishBatch(input: $v) { heldBy } }';

/** Paths with bodies in which `@` stands for a value. */
type Places = readonly (readonly [path: string, body: string])[];

const gatewayPlaces: Places = [
  [graphqlPath, `{"query":"${reading}","variables":{"v":@}}`],
  [graphqlPath, `{"query":"${publishingAll}","variables":{"v":@}}`],
  [graphqlPath, `{"query":"${publishing}","variables":{"v":{"topic":"a","body":"","headers":@}}}`],
  ['/mobile/v1/topics/a/messages', '@'],
  ['/mobile/v1/topics/a/messages', '{"body":"","headers":@}'],
  ['/mobile/v1/outbox', '{"items":@}'],
  ['/grapevine.v1.Messages/Publish', '{"message":@}'],
  ['/grapevine.v1.Queues/Settle', '{"group":"a","settlements":@}'],
  ['/grapevine.v1.Queues/Extend', '{"group":"a","receipts":@}'],
];
const nodePlaces: Places = [
  ['/v1/messages', '{"messages":[@]}'],
  ['/v1/publishes', '@'],
  ['/v1/erasures', '{"ids":@}'],
  ['/v1/queues/a/work', '{"settlements":@}'],
];

const selecting = (fields: string): string => `{ messages(topic: "a") { ${fields} } }`;

export const documents: Readonly<Record<string, string>> = {
  'deep selections': `${'{a'.repeat(300_000)}${'}'.repeat(300_000)}`,
  'deep values': `{ messages(topic: ${'['.repeat(990)}${']'.repeat(990)}) { consistencyToken } }`,
  'many unknown fields': selecting(repeat(1_900, (i) => `f${i}`)),
  'long unknown fields': selecting(repeat(100, (i) => `${'f'.repeat(9_000)}${i}`)),
  'a repeated argument after many lines': `${'\n'.repeat(450_000)}{ messages(${'topic: "a" '.repeat(600)}) { x } }`,
  'one field many times': selecting('x '.repeat(1_900)),
  'one field many times with long arguments': `{ ${`node(id: "${'a'.repeat(3_000)}") `.repeat(300)} }`,
  'many fragments': `{ ${repeat(190, (i) => `...f${i}`)} } ${repeat(190, (i) => `fragment f${i} on Query { ...f${i + 1} }`)}`,
};

export const gatewayInputs: readonly Input[] = [
  ...filled(gatewayPlaces),
  ...Object.entries(documents).map(([what, query]) => ({ what, path: graphqlPath, body: JSON.stringify({ query }) })),
];
export const nodeInputs: readonly Input[] = filled(nodePlaces);

function filled(places: Places): Input[] {
  return places.flatMap(([path, body]) =>
    Object.entries(values).map(([name, value]) => ({
      what: `${name} in ${body}`,
      path,
      body: body.replace('@', value),
    })),
  );
}

function repeat(count: number, textOf: (i: number) => string, separator = ' '): string {
  return Array.from({ length: count }, (_, i) => textOf(i)).join(separator);
}
