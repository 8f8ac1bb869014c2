import type { ServiceImpl } from '@connectrpc/connect';
import { hashSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { requirePosition } from '@grapevine/shared/contracts/messages/message-count.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { Turns } from '@grapevine/shared/resilience/turns.ts';
import type { Messages } from '../generated/grapevine/v1/messages_pb.ts';
import { given } from '../given.ts';
import { callerOf, cutterOf } from '../rpc/rpc-call.ts';
import { listMessages, readToken } from './list.ts';
import { messageView } from './message-fields.ts';
import { publish, publishIf } from './publish.ts';
import { publishStream } from './publish-stream.ts';
import type { StreamPorts } from './stream-ports.ts';
import { subscribe } from './subscribe.ts';

/** The methods of `grapevine.v1.Messages`. */
export function messagesService(ports: StreamPorts): ServiceImpl<typeof Messages> {
  const { cluster } = ports;
  const subscribePorts = { ...ports, longLists: new Turns(1) };
  return {
    publish: (request, context) => publish(cluster, callerOf(context, 'publish'), request),
    publishIf: (request, context) => publishIf(cluster, callerOf(context, 'publishIf'), request),
    publishStream: (requests, context) => publishStream(ports, callerOf(context, 'publish'), requests),
    async get({ id, consistencyToken }, context) {
      const caller = callerOf(context, 'readMessage');
      parseInput(hashSchema, id, 'id');
      const message = await cluster.message(caller, id, readToken(consistencyToken));
      if (message === undefined) throw new GrapevineError('NOT_FOUND', `There is no message ${id}.`);
      return { message: messageView(message) };
    },
    list: (request, context) => listMessages(cluster, context, request),
    count: async ({ topic, after, since, consistencyToken }, context) =>
      cluster.call(callerOf(context, 'countMessages'), 'countMessages', {
        topic: requireTopicName(topic),
        ...requirePosition({ after: given(after), since: given(since) }),
        consistency: readToken(consistencyToken),
      }),
    subscribe: (request, context) => subscribe(subscribePorts, callerOf(context, 'stream'), request, cutterOf(context)),
  };
}
