import { existsSync } from 'node:fs';
import type { ServiceName } from './supervisor/plan.ts';

/** The directory of the bundled programs. Defined only if this program is a bundle that was started from a checkout. */
declare const GRAPEVINE_PROGRAMS: string | undefined;

/**
 * Whether this program runs from an installed package, which contains JavaScript, not from a checkout with its
 * TypeScript.
 */
export const isInstalled = !import.meta.filename.endsWith('.ts');

/**
 * Under load, V8 would let its semi-space (in MiB) take more memory than all else, and the old generation grow fourfold
 * between two collections. Smaller limits cost bff-web up to a quarter more CPU time.
 */
const heapLimits = ['--max-semi-space-size=16', '--heap-growing-percent=100'];
/**
 * Nodes need this flag also when they share a process with other services. `cluster-node/src/main.ts` has the reason.
 */
const noPretenuring = '--no-allocation-site-pretenuring';

/** A service, or all services of a host. */
export type ProgramName = ServiceName | 'serve';

/** Returns the arguments with which Node runs a service. A size in the operator's `NODE_OPTIONS` has precedence. */
export function nodeArgumentsOf(root: string, service: ProgramName, nodeOptions = '', file?: string): string[] {
  const config = file === undefined ? [] : ['--config', file];
  const limits = /semi.space/.test(nodeOptions) ? [] : heapLimits;
  return [...limits, noPretenuring, entryPointOf(root, service), ...config];
}

/** Returns the file that runs a service. Services are started as separate processes, never imported. */
function entryPointOf(root: string, service: ProgramName): string {
  if (service === 'serve') return programOf(root, 'cli/src/serve-main');
  const isConnector = service === 'webhooks' || service === 'bridge';
  return programOf(root, isConnector ? `connectors/src/${service}-main` : `${service}/src/main`);
}

export function programOf(root: string, name: string): string {
  if (isInstalled) return `${root}/${name}.js`;
  const bundled = typeof GRAPEVINE_PROGRAMS === 'string' ? `${GRAPEVINE_PROGRAMS}/${name}.js` : undefined;
  // The bundles may have been deleted since a long-running cluster was started. The TypeScript source is used then.
  return bundled !== undefined && existsSync(bundled) ? bundled : `${root}/${name}.ts`;
}

/**
 * Returns the default environment of services. They share Node's compile cache, which a new set-up clears with
 * node_modules. With additional malloc arenas, each thread would keep its own free memory.
 */
export function serviceEnvironment(root: string): Record<string, string> {
  return { NODE_COMPILE_CACHE: `${root}/node_modules/.cache/compile`, MALLOC_ARENA_MAX: '1' };
}
