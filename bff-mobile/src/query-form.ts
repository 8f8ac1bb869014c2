/**
 * Generated clients mishandle slashes in a path, and most names contain a slash. So every endpoint with a topic, group
 * or pattern in its path has a second form, `/topics/~/messages?topic=rooms/lobby`. No name contains `~`. The paths of
 * both forms have the same segments, so they match the same routes of a gateway, unless a route names a topic.
 */
import { z } from 'zod';
import type { Endpoint } from './endpoint.ts';

/** The path segment that stands for a name in the query. */
const placeholder = '~';

const descriptions = {
  topic: 'The topic name.',
  group: 'The name of the group. A group that is not defined reads the topic with its own name.',
  pattern: 'A topic name, or a prefix followed by *.',
};

/**
 * Returns the second form of an endpoint, if it has one, followed by the endpoint itself. In this order, a router does
 * not take the placeholder for a name.
 */
export function withQueryForm(endpoint: Endpoint): readonly Endpoint[] {
  const { id, path, summary, parameters, query = z.strictObject({}) } = endpoint;
  const [name, description] = Object.entries(descriptions).find(([one]) => path.includes(`{${one}}`)) ?? [];
  if (name === undefined || description === undefined) return [endpoint];
  const queryForm: Endpoint = {
    ...endpoint,
    id: `${id}ByQuery`,
    path: path.replace(`{${name}}`, placeholder),
    summary: `${summary} (${name} in the query)`,
    parameters: parameters.filter((parameter) => parameter.name !== name),
    // The handler checks the name, so that both forms have the same errors.
    query: query.safeExtend({ [name]: z.string().describe(description) }),
    handle({ request, query: { [name]: value, ...others }, ...call }, ports) {
      const { headers, originalUrl, baseUrl, socket } = request;
      const params = { ...request.params, [name]: String(value) };
      const named = { headers, originalUrl, baseUrl, socket, params };
      return endpoint.handle({ ...call, request: named, query: others }, ports);
    },
  };
  return [queryForm, endpoint];
}
