import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { connect } from '../connect.ts';
import { GrapevineProvider } from './provider.ts';
import { useMessages } from './use-messages.ts';

test('an empty text is rejected, because it would hide a message without erasing it', async () => {
  const fetch = async () => Response.json({ results: [{ id: '1' }] });
  const client = connect({ url: 'http://gateway.invalid', token: 'token', fetch });
  const results = [];
  function Room() {
    results.push(useMessages('rooms/lobby'));
    return null;
  }
  renderToString(createElement(GrapevineProvider, { client }, createElement(Room)));
  const [{ send, edit }] = results;
  const rejection = { name: 'TypeError', message: /call remove/ };
  await assert.rejects(send(''), rejection);
  await assert.rejects(edit({ key: 'first', writtenAt: new Date() }, ''), rejection);
});
