import { type ServiceFacts, serviceName } from './gateway-problems.ts';
import type { Problem } from './problem.ts';

/** `overloaded` are names of nodes and URLs of services. */
export function overloadProblems(overloaded: readonly string[], services: readonly ServiceFacts[]): Problem[] {
  return overloaded.map((process) => {
    const service = services.find(({ url }) => url === process);
    return {
      sentence: `${service === undefined ? process : serviceName(service)} is overloaded, and rejects requests`,
      place: service === undefined ? { page: 'overview' } : { page: 'gateway' },
      suspects: [process],
      runbook: 'docs/reference/runbooks.md#a-process-is-overloaded',
    };
  });
}
