import type { Contender } from '../harness.ts';

/** Returns contenders that all run at once, for calls that mostly wait. The first in turn starts the round. */
export function simultaneous<Proxy extends { readonly name: string }>(
  proxies: readonly Proxy[],
  figuresOf: (proxy: Proxy) => Promise<number[]>,
): Contender[] {
  const round = new Map<Proxy, Promise<number[]>>();
  const run = async (proxy: Proxy): Promise<number[]> => {
    if (!round.has(proxy)) for (const one of proxies) round.set(one, figuresOf(one));
    await Promise.allSettled(round.values());
    const figures = await round.get(proxy);
    round.delete(proxy);
    return figures ?? [];
  };
  return proxies.map((proxy) => ({ name: proxy.name, run: () => run(proxy) }));
}
