import type { NodeApi } from '../../node-api.ts';

/** More requests would only wait at a node that is stopped or overloaded. */
const maxOpen = 60;

/** Publishes single messages at the nodes in turn, until it is disposed. Failed publishes are not counted. */
export function steadyPublishes(
  nodes: readonly NodeApi[],
  perSecond: number,
): AsyncDisposable & { readonly published: number; perSecond(): number } {
  const startedMs = performance.now();
  const open = new Set<Promise<unknown>>();
  const counts = { due: 0, published: 0 };
  const publishAt = async (node: NodeApi | undefined): Promise<void> => {
    await node?.publish({ messages: [{ topic: 'load', body: 'x' }] });
    counts.published++;
  };
  const timer = setInterval(() => {
    for (; counts.due < ((performance.now() - startedMs) * perSecond) / 1_000; counts.due++) {
      if (open.size === maxOpen) continue;
      const request: Promise<unknown> = publishAt(nodes[counts.due % nodes.length])
        .catch(() => undefined)
        .finally(() => open.delete(request));
      open.add(request);
    }
  }, 5);
  return {
    get published() {
      return counts.published;
    },
    perSecond: () => Math.round((1_000 * counts.published) / (performance.now() - startedMs)),
    async [Symbol.asyncDispose]() {
      clearInterval(timer);
      await Promise.all(open);
    },
  };
}
