import { wholeNumber } from '@grapevine/shared/contracts/input/whole-number.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { z } from 'zod';
import { bodyErrors } from '../contract/errors.ts';
import { content, endpoint } from '../endpoint.ts';
import { topicOf, topicParameter } from './topic-messages.ts';

/**
 * Proxies, including the gateway, abort requests without a response after 30 s, and the wait may take some seconds to
 * begin.
 */
const maxWaitSeconds = 20;

const signalsSchema = z.object({
  items: z
    .array(z.object({ topic: z.string(), author: z.string().describe('The principal.'), body: z.unknown() }))
    .readonly(),
});

const ofTopic = { path: '/topics/{topic}/signals', tag: 'presence', parameters: [topicParameter] } as const;

export const signalEndpoints = [
  endpoint({
    ...ofTopic,
    method: 'post',
    id: 'signal',
    summary: 'Send a signal',
    description: 'A signal is not stored. The current readers of the topic get it at most once.',
    scope: operations.publish.scope,
    body: { name: 'SignalDraft', of: z.strictObject({ body: z.unknown() }), example: { body: { typing: true } } },
    responses: [{ status: 204, description: 'A node has passed the signal on.', headers: [] }],
    errors: [...bodyErrors, 'INVALID_TOPIC'],
    async handle({ request, caller, body: { body } }, { presence }) {
      await presence.signal(caller, topicOf(request), body);
      return { status: 204 };
    },
  }),
  endpoint({
    ...ofTopic,
    method: 'get',
    id: 'waitForSignals',
    summary: 'Wait for signals',
    description: 'Responds with the next signals of the topic. The client misses those between two requests.',
    scope: operations.readPage.scope,
    query: z.strictObject({
      wait: wholeNumber(0, maxWaitSeconds).describe('Seconds after which the response is empty.'),
    }),
    responses: content('The signals.', { name: 'Signals', of: signalsSchema }),
    errors: ['INVALID_TOPIC'],
    async handle({ request, caller, query: { wait } }, { presence }) {
      const signals = await presence.signals(caller, topicOf(request));
      const { value: first = [] } = await signals.next();
      const items = first.length > 0 ? first : (await signals.nextWithin(wait * 1_000))?.value;
      signals.end();
      return { body: { items: items ?? [] } };
    },
  }),
];
