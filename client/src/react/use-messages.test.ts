import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { connect } from '../connect.ts';
import { GrapevineProvider } from './provider.ts';
import { useMessages } from './use-messages.ts';
import { useTopicState } from './use-topic-state.ts';

test('a write is rejected if it would hide a message without erasing it, or copy one from another topic', async () => {
  const fetch = async () => Response.json({ results: [{ id: '1' }] });
  const client = connect({ url: 'http://gateway.invalid', token: 'token', fetch });
  const results = [];
  function Room() {
    results.push(useMessages('rooms/lobby'), useTopicState('cards'));
    return null;
  }
  renderToString(createElement(GrapevineProvider, { client }, createElement(Room)));
  const [{ send, edit }, { set }] = results;
  const rejection = { name: 'TypeError', message: /call remove/ };
  const message = { topic: 'rooms/lobby', key: 'first', writtenAt: new Date() };
  for (const empty of ['', new Uint8Array(), new File([], 'empty.txt')]) {
    await assert.rejects(send(empty), rejection);
    await assert.rejects(edit(message, empty), rejection);
    await assert.rejects(set('key', empty), rejection);
  }
  await assert.rejects(edit({ ...message, topic: 'rooms/other' }, 'text'), /found one of rooms\/other/);
});
