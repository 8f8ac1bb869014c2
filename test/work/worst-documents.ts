/** GraphQL documents that make a parser or a validator work hard, each for any size. */

const times = (count: number, textOf: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => textOf(i)).join(' ');
const page = (fields: string): string => `{ messages(topic: "rooms/a") { ${fields} } }`;
const spreads = (count: number): string => times(count, (i) => `...F${i}`);
const fragments = (count: number, fieldsOf: (i: number) => string): string =>
  times(count, (i) => `fragment F${i} on MessageConnection { ${fieldsOf(i)} }`);
const chain = (count: number, fields: string): string =>
  fragments(count, (i) => (i + 1 < count ? `${fields} ...F${i + 1}` : 'totalCount'));

/** By their shapes: the largest size within the default limits for tokens and bytes, and the text for a size. */
export const worstDocuments: Readonly<Record<string, readonly [size: number, textOf: (size: number) => string]>> = {
  'a repeated root field': [490, (n) => `{ ${'topics { __typename } '.repeat(n)} }`],
  'a repeated scalar field': [1_980, (n) => page('totalCount '.repeat(n))],
  'a repeated field with a selection': [490, (n) => page('pageInfo { endCursor } '.repeat(n))],
  'a repeated deep field': [280, (n) => page('edges { node { id } } '.repeat(n))],
  'a field that is repeated in each of its repetitions': [
    1_600,
    (n) => page(`pageInfo { ${'endCursor '.repeat(Math.sqrt(n))} } `.repeat(Math.sqrt(n))),
  ],
  'a repeated field with arguments': [
    165,
    (n) => `{ topic(name: "a") { ${'messages(first: 1, after: "b") { totalCount } '.repeat(n)} } }`,
  ],
  'a field in many inline fragments': [490, (n) => page('... { totalCount } '.repeat(n))],
  'nested inline fragments': [250, (n) => page(`${'... { totalCount '.repeat(n)} ${'}'.repeat(n)}`)],
  'a field in many fragments': [220, (n) => `${page(spreads(n))} ${fragments(n, () => 'totalCount')}`],
  'a fragment that is spread many times': [
    980,
    (n) => `${page('...F0 '.repeat(n))} ${fragments(1, () => 'totalCount')}`,
  ],
  'repeated fields that spread the same fragments': [
    100,
    (n) => `{ topic(name: "a") { ${`messages { ${spreads(7)} } `.repeat(n)} } } ${fragments(7, () => 'totalCount')}`,
  ],
  'a chain of fragments': [240, (n) => `${page('...F0')} ${chain(n, '')}`],
  'a chain of fragments with fields': [220, (n) => `${page('...F0')} ${chain(n, 'totalCount')}`],
  'fragments that spread the next one twice': [
    190,
    (n) => `${page('...F0')} ${fragments(n, (i) => (i + 1 < n ? `...F${i + 1} ...F${i + 1}` : 'totalCount'))}`,
  ],
  'a cycle of fragments': [240, (n) => `${page('...F0')} ${fragments(n, (i) => `...F${(i + 1) % n}`)}`],
  'operations that share a chain of fragments': [
    90,
    (n) => `${times(n, (i) => `query Q${i} ${page('...F0')}`)} ${chain(n, '')}`,
  ],
  'operations that share many uses of a variable': [
    80,
    (n) =>
      `${times(n, (i) => `query Q${i}($p: ReadPositionInput!) { ...F }`)}
       fragment F on Query { unread(positions: [${'$p '.repeat(5 * n)}]) { topic } }`,
  ],
  'subscriptions that share a wide fragment': [
    100,
    (n) =>
      `${times(n, (i) => `subscription S${i} { ...F }`)} fragment F on Subscription { ${times(10 * n, (i) => `f${i}`)} }`,
  ],
  'many operations': [330, (n) => times(n, (i) => `query Q${i} { __typename }`)],
  'many variables': [490, (n) => `query (${times(n, (i) => `$v${i}: Int`)}) { __typename }`],
  'many unknown fields': [1_980, (n) => page(times(n, (i) => `totalCount${i}`))],
  'a repeated argument': [650, (n) => `{ messages(${'topic: "a" '.repeat(n)}) { totalCount } }`],
  'a long list': [390, (n) => `{ unread(positions: [${'{ topic: "a" } '.repeat(n)}]) { topic } }`],
  'a long list of wrong values': [1_980, (n) => `{ unread(positions: [${'1 '.repeat(n)}]) { topic } }`],
  'many unknown members': [
    650,
    (n) => `{ messages(topic: "a", filter: { ${times(n, (i) => `m${i}: 1`)} }) { totalCount } }`,
  ],
  'a deep value': [250, (n) => `{ messages(topic: ${'['.repeat(n)}${']'.repeat(n)}) { totalCount } }`],
  'a deep value of JSON': [
    250,
    (n) => `{ messages(topic: "a", filter: { headers: ${'{ a: '.repeat(n)}1${'}'.repeat(n)} }) { totalCount } }`,
  ],
  'a deep selection': [250, (n) => `${'{ a '.repeat(n)}${'}'.repeat(n)}`],
  'a long name': [1_000_000, (n) => page('f'.repeat(n))],
  'a text of escapes': [330_000, (n) => `{ node(id: "${'\\n'.repeat(n)}") { id } }`],
  'a block of lines': [330_000, (n) => `{ node(id: """${'a\n'.repeat(n)}""") { id } }`],
  'many comments': [330_000, (n) => `${'#\n'.repeat(n)}{ __typename }`],
};
