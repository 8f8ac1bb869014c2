/** What a page can see of a message and its topic. Runs in the browser, so it uses nothing from outside. */

/** A message, or one that does not exist, with the same length of names. */
export interface Subject {
  readonly topic: string;
  readonly id: string;
}

type Request = readonly [path: string, init?: RequestInit];
export type Observation = readonly [what: string, status: number, headers: readonly string[], body: string];

/**
 * Sends every request that could reveal the subject; with `readOnly`, only those that change nothing. Its names are
 * replaced by `TOPIC` and `ID` in the result, so that the results for two subjects can be compared.
 */
export async function observe({
  token,
  topic,
  id,
  readOnly = false,
}: Subject & { readonly token: string; readonly readOnly?: boolean }): Promise<Observation[]> {
  const segment = encodeURIComponent(topic);
  const json = { 'content-type': 'application/json' };
  const query = (text: string): RequestInit => ({
    method: 'POST',
    headers: json,
    body: JSON.stringify({ query: text, variables: { topic, id } }),
  });
  const reads: readonly Request[] = [
    [`/mobile/v1/topics/${segment}/messages`],
    [`/mobile/v1/topics/${segment}/messages?limit=1`],
    [`/mobile/v1/topics/${segment}/messages`, { headers: { 'if-none-match': `W/"${id}"` } }],
    [`/mobile/v1/topics/${segment}/state`],
    [`/mobile/v1/messages/${id}`],
    [`/mobile/v1/messages/${id}`, { headers: { 'if-none-match': `W/"${id}"` } }],
    [`/mobile/v1/messages/${id}/proof`],
    [`/mobile/v1/sync?topics=${segment}&erasures=true`],
    ['/web/graphql', query('query ($topic: String!) { topic(name: $topic) { name } }')],
    ['/web/graphql', query('query ($topic: String!) { messages(topic: $topic, last: 9) { edges { node { id } } } }')],
    ['/web/graphql', query('query ($id: ID!) { message(id: $id) { body } }')],
    ['/web/graphql', query('query ($id: ID!) { inclusionProof(id: $id) { seq } }')],
    ['/web/graphql', query('query ($id: ID!) { node(id: $id) { id } }')],
  ];
  const writes: readonly Request[] = [
    [`/mobile/v1/messages/${id}`, { method: 'DELETE' }],
    [`/mobile/v1/topics/${segment}/messages`, { method: 'POST', headers: json, body: '{"body":"intruder"}' }],
    ['/web/graphql', query('mutation ($id: ID!) { eraseMessage(id: $id) { id } }')],
    ['/web/graphql', query('mutation ($topic: String!) { publish(input: { topic: $topic, body: "x" }) { heldBy } }')],
  ];
  // These differ for every request. The last one shows how much the whole cluster has stored.
  const different = ['date', 'x-request-id', 'ratelimit', 'grapevine-consistency'];
  const observations: Observation[] = [];
  for (const [path, init = {}] of readOnly ? reads : [...reads, ...writes]) {
    const startedMs = performance.now();
    const response = await fetch(path, {
      ...init,
      headers: { ...init.headers, authorization: `Bearer ${token}` },
      cache: 'no-store',
    });
    // On a busy machine, a response ages while its own request waits.
    const age = Number(response.headers.get('age'));
    const ownAge = Math.min(age, Math.floor((performance.now() - startedMs) / 1_000));
    const withoutOwnAge = (line: string): string =>
      line
        .replace(/^age: .*/, `age: ${age - ownAge}`)
        .replace(/; ttl=(-?\d+)/, (_, ttl) => `; ttl=${Number(ttl) + ownAge}`);
    const neutral = (text: string): string =>
      text.replaceAll(segment, 'TOPIC').replaceAll(topic, 'TOPIC').replaceAll(id, 'ID');
    const headers = [...response.headers]
      .filter(([name]) => !different.includes(name))
      .map((pair) => withoutOwnAge(pair.join(': ')));
    const body = neutral(await response.text()).replaceAll(/"(token|requestId|instance)":"[^"]*"/g, '');
    observations.push([neutral(`${init.method ?? 'GET'} ${path}`), response.status, headers.map(neutral), body]);
  }
  return observations;
}
