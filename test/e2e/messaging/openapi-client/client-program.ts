/**
 * A program that uses the generated types with the compiler's strictest settings. It omits everything that must be
 * optional, and uses everything that must be present without a check.
 */
export const clientProgram = `
import createClient from 'openapi-fetch';
import type { components, paths } from './api.d.ts';

type Message = components['schemas']['Message'];

export function connect(gateway: string, token: string) {
  const api = createClient<paths>({ baseUrl: \`\${gateway}/mobile/v1\`, headers: { authorization: \`Bearer \${token}\` } });
  const path = { topic: 'orders/eu' };
  return {
    async publish(draft: components['schemas']['Draft'], key: string): Promise<components['schemas']['Published']> {
      const { data, error } = await api.POST('/topics/{topic}/messages', {
        params: { path, query: { acks: 1 }, header: { 'Idempotency-Key': key } },
        body: draft,
      });
      if (error !== undefined) throw new Error(\`\${error.code}: \${error.detail}\`);
      return data;
    },
    publishText: (body: string) => api.POST('/topics/{topic}/messages', { params: { path }, body: { body } }),
    async read(consistency: string): Promise<{ next: string | null; messages: readonly Message[]; language: string | undefined }> {
      const { data, error } = await api.GET('/topics/{topic}/messages', {
        params: { path, header: { 'Grapevine-Consistency': consistency } },
      });
      if (error !== undefined) throw new Error(error.detail);
      return { next: data.next, messages: data.items, language: data.items[0]?.headers?.['language'] };
    },
    async deliver(bodies: readonly string[]): Promise<number> {
      const items = bodies.map((body) => ({ topic: path.topic, body, idempotencyKey: body }));
      const { data } = await api.POST('/outbox', { body: { items } });
      return data?.results.filter((result) => 'id' in result).length ?? 0;
    },
    async errorFor(id: string): Promise<{ code: string | undefined; status: number }> {
      const { error, response } = await api.GET('/messages/{id}', { params: { path: { id } } });
      return { code: error?.code, status: response.status };
    },
  };
}
`;

/** The exports of the program above, for the test that runs it. */
export interface Client {
  publish(
    draft: { readonly body: string; readonly headers?: Readonly<Record<string, string>> },
    key: string,
  ): Promise<{ readonly id: string; readonly token: string }>;
  read(consistency: string): Promise<{
    readonly next: string | null;
    readonly messages: readonly { readonly id: string; readonly body: string }[];
    readonly language: string | undefined;
  }>;
  deliver(bodies: readonly string[]): Promise<number>;
  errorFor(id: string): Promise<{ readonly code: string | undefined; readonly status: number }>;
}
