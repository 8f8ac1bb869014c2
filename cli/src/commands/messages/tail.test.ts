import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WebSocketServer } from 'ws';
import { fakeGateway, runCommand, sendJson, sendProblem } from '../command.fixture.ts';

interface Stream {
  readonly send: (bodies: readonly string[], firstToken?: number) => void;
  readonly fail: (code: string, message: string) => void;
  readonly cut: () => void;
}

/** A gateway whose topic is at `token-now`. `asked` has the `since` of each subscription. */
async function streamingGateway(onSubscribe: (stream: Stream, since: string) => void) {
  const gateway = await fakeGateway((_request, response) =>
    sendJson(response, 200, { data: { messages: { consistencyToken: 'token-now' } } }),
  );
  const asked: string[] = [];
  new WebSocketServer({ server: gateway.server }).on('connection', (socket) => {
    socket.on('message', (text) => {
      const { type, id, payload } = JSON.parse(String(text));
      const reply = (type: string, payload?: unknown): void => socket.send(JSON.stringify({ id, type, payload }));
      if (type === 'connection_init') reply('connection_ack');
      if (type !== 'subscribe') return;
      const send = (bodies: readonly string[], firstToken = 0): void => {
        for (const [i, body] of bodies.entries()) {
          const message = {
            id: `id-${i}`,
            topic: 'hello',
            author: 'ada',
            createdAt: '2026-01-01T00:00:00.000Z',
            key: null,
            body,
          };
          reply('next', { data: { event: { consistencyToken: `token-${firstToken + i}`, message } } });
        }
      };
      const fail = (code: string, message: string): void => reply('error', [{ message, extensions: { code } }]);
      asked.push(payload.variables.since);
      onSubscribe({ send, fail, cut: () => socket.close() }, payload.variables.since);
    });
  });
  return Object.assign(gateway, { asked });
}

test('prints messages as they arrive, resumes a lost stream by token, and stops at Ctrl-C', async () => {
  await using gateway = await streamingGateway(({ send, cut }, since) => {
    if (since !== 'token-now') return send(['three'], 2);
    send(['one', 'two\u001b[31m']);
    cut();
  });
  const result = await runCommand(['tail', 'hello', ...gateway.target], {
    stopAfter: (stdout) => stdout.includes('three'),
  });
  assert.equal(result.code, 0);
  assert.deepEqual(result.stdout.trim().split('\n'), [
    '2026-01-01T00:00:00.000Z ada  one',
    '2026-01-01T00:00:00.000Z ada  two\\u001b[31m',
    '2026-01-01T00:00:00.000Z ada  three',
  ]);
  assert.deepEqual(gateway.asked, ['token-now', 'token-1']);
});

test('a stream that breaks before its first message resumes at its start', async () => {
  let streams = 0;
  await using gateway = await streamingGateway(({ send, fail }) =>
    ++streams === 1 ? fail('UNAVAILABLE', 'No node responds.') : send(['meanwhile']),
  );
  const { code, stderr } = await runCommand(['tail', 'hello', ...gateway.target], {
    stopAfter: (stdout) => stdout.includes('meanwhile'),
  });
  assert.deepEqual([code, /lost the stream .*No node responds/.test(stderr)], [0, true]);
  assert.deepEqual(gateway.asked, ['token-now', 'token-now']);
});

test('--json prints each message with its consistency token, with the fields in a fixed order', async () => {
  await using gateway = await streamingGateway(({ send }) => send(['one']));
  const { stdout } = await runCommand(['tail', 'hello', '--json', '--since', 'start', ...gateway.target], {
    stopAfter: (text) => text.includes('\n'),
  });
  assert.equal(
    stdout,
    '{"id":"id-0","author":"ada","createdAt":"2026-01-01T00:00:00.000Z","body":"one","topic":"hello","key":null,"consistencyToken":"token-0"}\n',
  );
});

test('a rejected request ends the command', async () => {
  await using gateway = await fakeGateway((_request, response) =>
    sendProblem(response, 401, 'UNAUTHENTICATED', 'The token has expired.'),
  );
  // With --since, the first request is that for the WebSocket.
  for (const flags of [[], ['--since', 'start']]) {
    const { code, stderr } = await runCommand(['tail', 'hello', ...flags, ...gateway.target]);
    assert.equal(code, 1);
    assert.match(stderr, /\[UNAUTHENTICATED\]\n$/);
  }
});
