import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'graphql';
import { asksForPresent } from './asks-for-present.ts';

test('a page asks for the present if it has a token and may have no edges', () => {
  const fragments =
    'fragment Token on MessageConnection { consistencyToken } fragment Edges on MessageConnection { edges }';
  const asks = (selections) => asksForPresent(parse(`{ messages { ${selections} } } ${fragments}`));
  const present = [
    'consistencyToken',
    '... { ...Token } totalCount',
    'consistencyToken @include(if: $x)',
    'consistencyToken edges @include(if: $x)',
    'consistencyToken ...Edges @skip(if: $x)',
  ];
  const pages = ['edges', 'totalCount', 'consistencyToken edges', '...Token ... { ...Edges }'];
  assert.deepEqual([...present, ...pages].filter(asks), present);
});

test('fragments below a page are not expanded, because only the chosen operation has a cost limit', () => {
  const aliases = (field) => Array.from({ length: 15 }, (_, i) => `a${i}: ${field}`).join(' ');
  const document = parse(`
    query Chosen { __typename }
    query Other { messages { consistencyToken ${aliases('edges { ...Edge }')} } }
    fragment Edge on MessageEdge { ${aliases('node { ...Leaf }')} }
    fragment Leaf on Message { id }`);
  const { selectionSet } = document.definitions.at(-1);
  const { selections } = selectionSet;
  let reads = 0;
  Object.defineProperty(selectionSet, 'selections', {
    get() {
      reads++;
      return selections;
    },
  });
  assert.deepEqual([asksForPresent(document), reads], [false, 1]);
});
