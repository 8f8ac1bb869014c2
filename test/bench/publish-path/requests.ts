/** The requests that both stacks serve, with the same paths and bodies. */
import { bearerTokens } from '../proxies/bearers.ts';

export interface PathRequest {
  readonly name: string;
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** What replaces `placeholder` in each request: a text that no other request has, or these in turn. */
  readonly values?: 'unique' | readonly string[];
  /** The callers, who take turns. Default: 100 who may read and write everything. */
  readonly tokens?: readonly string[];
}

export const placeholder = 'PLACEHOLDER';

export const apis = ['mobile', 'web'] as const;
export type Api = (typeof apis)[number];

/** Number of messages on a page. */
export const pageSize = 20;
export const topic = 'bench';
const text = 'm'.repeat(256);

const publishDocument = `mutation ($input: PublishInput!) {
  publish(input: $input) { message { id createdAt } heldBy consistencyToken }
}`;
const pageDocument = `query ($topic: String!) {
  messages(topic: $topic, last: ${pageSize}) { edges { cursor node { id author body createdAt } } pageInfo { hasPreviousPage startCursor } }
}`;

/** Publishes one message; the response is sent once `acks` nodes have it. */
export function publishRequest(api: Api, acks: number): PathRequest {
  const name = `${api} publish, acks ${acks}`;
  if (api === 'web') return graphql(name, publishDocument, { input: { topic, body: text, acks } });
  return {
    name,
    method: 'POST',
    path: `/mobile/v1/topics/${topic}/messages?acks=${acks}`,
    body: JSON.stringify({ body: text }),
  };
}

/** Reads the newest messages of a topic. */
export function pageRequest(api: Api): PathRequest {
  const name = `${api} page`;
  if (api === 'web') return graphql(name, pageDocument, { topic });
  return { name, method: 'GET', path: `/mobile/v1/topics/${topic}/messages?before=end&limit=${pageSize}` };
}

function graphql(name: string, query: string, variables: object): PathRequest {
  return { name, method: 'POST', path: '/web/graphql', body: JSON.stringify({ query, variables }) };
}

const usualTokens = bearerTokens(100);

/** Returns a wrk script that sends `request` for its callers in turn. Requests that do not vary are formatted once, so that wrk needs little CPU time. */
export function wrkScript({ method, path, body, headers, values, tokens = usualTokens }: PathRequest): string {
  const all = { Host: '127.0.0.1', ...(body === undefined ? {} : { 'Content-Type': 'application/json' }), ...headers };
  const fields = Object.entries(all).map(([name, value]) => `["${name}"] = fill("${value}")`);
  const next = values === 'unique' ? `"${crypto.randomUUID()}-" .. at` : 'values[at % #values + 1]';
  return `local tokens, values, formatted, at = {}, {}, {}, 0
for token in ("${tokens.join(' ')}"):gmatch("%S+") do tokens[#tokens + 1] = token end
for value in ("${Array.isArray(values) ? values.join(' ') : '-'}"):gmatch("%S+") do values[#values + 1] = value end
local function fill(text) return (text:gsub("${placeholder}", ${next})) end
function request()
  at = at + 1
  local token = tokens[at % #tokens + 1]
  if ${values !== undefined} or not formatted[token] then
    local headers = { Authorization = "Bearer " .. token, ${fields.join(', ')} }
    formatted[token] = wrk.format("${method}", fill("${path}"), headers${body === undefined ? '' : `, fill([==[${body}]==])`})
  end
  return formatted[token]
end
`;
}
