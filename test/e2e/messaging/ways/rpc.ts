/** The methods of the published protos, by their generated descriptors. Another test keeps these up to date. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type DescField,
  type DescMessage,
  type DescMethod,
  type DescOneof,
  type DescService,
  type Message,
  toJson,
} from '@bufbuild/protobuf';
import { ConnectError, createClient, type Transport } from '@connectrpc/connect';
import { ErrorDetailSchema } from '@grapevine/bff-service/generated/grapevine/v1/error_pb.ts';
import { z } from 'zod';
import { root } from '../../../../tools/runner/test-files.ts';
import { type Call, type Door, type Entry, type Reply, replyOfStream, type Values, type Way } from './way.ts';

const directory = join(root, 'bff-service/src/generated/grapevine/v1');
const itemErrorSchema = z.object({ error: z.object({ code: z.string() }) });

export async function publishedServices(): Promise<DescService[]> {
  const modules: object[] = await Promise.all((await readdir(directory)).map((file) => import(join(directory, file))));
  return modules.flatMap(Object.values).filter((one): one is DescService => one.kind === 'service');
}

export async function rpcWay(door: Door, transport: Transport, name: string): Promise<Way> {
  const entries = (await publishedServices()).flatMap((service) => {
    const client = createClient(service, transport);
    return service.methods.map((method): [string, Entry] => [
      `${service.name}/${method.name}`,
      (call) => send(door, client, method, call),
    ]);
  });
  return { name, api: 'RPC', entries: new Map(entries) };
}

async function send(door: Door, client: object, method: DescMethod, call: Call): Promise<Reply> {
  const { localName, methodKind, input, output } = method;
  const { token, values, until, signal } = call;
  const invoke: (request: unknown, options: object) => unknown = Reflect.get(client, localName);
  const message = messageOf(input, values);
  try {
    const request = methodKind === 'bidi_streaming' ? openStreamOf(message, signal) : message;
    const result = await invoke(request, { headers: door.headersFor(token), signal });
    if (methodKind === 'unary') return replyOf(output, result as Message);
    return await replyOfStream(repliesIn(output, result as AsyncIterable<Message>), until);
  } catch (error) {
    const [detail] = ConnectError.from(error).findDetails(ErrorDetailSchema);
    return { code: detail?.code ?? String(error), text: String(error) };
  }
}

function replyOf(type: DescMessage, response: Message): Reply {
  const json = toJson(type, response);
  return { code: itemErrorSchema.safeParse(json).data?.error.code ?? 'ok', text: JSON.stringify(json) };
}

async function* repliesIn(type: DescMessage, responses: AsyncIterable<Message>): AsyncGenerator<Reply> {
  for await (const response of responses) yield replyOf(type, response);
}

async function* openStreamOf(message: object, signal: AbortSignal): AsyncGenerator<object> {
  yield message;
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve));
}

/** The field `message` is made from the values too. Other fields with messages take only objects. */
function messageOf({ members }: DescMessage, values: Values): object {
  const valueFor = (member: DescField | DescOneof): unknown => {
    const given = values[member.localName];
    if (member.kind === 'oneof' || member.fieldKind !== 'message' || typeof given === 'object') return given;
    return member.localName === 'message' ? messageOf(member.message, values) : undefined;
  };
  return Object.fromEntries(members.map((member) => [member.localName, valueFor(member)]));
}
