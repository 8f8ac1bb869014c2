import type { ServerResponse } from 'node:http';
import { streamKeepAliveMs } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { type Clock, repeat } from '@grapevine/shared/ports/clock.ts';
import type { Follower, Relay } from '../../relay/relay.ts';
import { requireAllTopics } from '../authorize.ts';
import { type Handlers, responded } from '../dispatcher.ts';

/** Unsent bytes at which a stream is treated as full. */
const maxUnsentBytes = 1024 * 1024;

/** BFFs call these operations for all their clients, whose permissions the BFFs have checked. */
export function relayHandlers(relay: Relay): Handlers<'relay' | 'followRelay'> {
  return {
    relay(update, { identity }) {
      if (topicAccess(identity, 'messages:write').isUnlimited) return { hasCopy: relay.update(update) };
      throw new GrapevineError('FORBIDDEN', 'This requires the scope messages:write for all topics.');
    },
    followRelay({ source }, { identity, request, response, clock }) {
      requireAllTopics(identity);
      response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
      if (request.method === 'HEAD') response.end();
      else response.once('close', relay.follow(source, followerOf(response, clock)));
      return responded;
    },
  };
}

function followerOf(response: ServerResponse, clock: Clock): Follower {
  const write = (text: string): void => {
    if (!response.writableEnded) response.write(text);
  };
  const keepAlive = repeat(clock, () => write(': keep-alive\n\n'), streamKeepAliveMs);
  response.once('close', () => keepAlive.close());
  response.flushHeaders();
  return {
    isFull: () => response.writableLength > maxUnsentBytes,
    send: (event) => write(`data: ${JSON.stringify(event)}\n\n`),
    end: () => response.end(),
  };
}
