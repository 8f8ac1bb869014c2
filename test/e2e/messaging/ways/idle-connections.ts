import { Agent, getGlobalDispatcher, setGlobalDispatcher } from 'undici';

/**
 * After each aborted stream, `fetch` opens a spare connection and keeps it for minutes. The gateway closes one that has
 * sent nothing after 10 s, and a call that chose it at that moment would fail.
 */
export function closeIdleConnectionsSoon(resources: AsyncDisposableStack): void {
  const usual = getGlobalDispatcher();
  setGlobalDispatcher(resources.adopt(new Agent({ keepAliveMaxTimeout: 4_000 }), (agent) => agent.destroy()));
  resources.defer(() => setGlobalDispatcher(usual));
}
