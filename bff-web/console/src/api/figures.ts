import type { DataOf } from './graphql.ts';

type Sampled = DataOf<'figures'>['cluster'];
export type Service = Sampled['services'][number];

/** One sample of the cluster's statistics. */
export interface Figures extends Omit<Sampled['figures'][number], 'at'> {
  /** In milliseconds since 1970. */
  readonly at: number;
}
export type GatewayFigures = NonNullable<Figures['gateway']>;
export type NodeUsage = Figures['nodes'][number];

/** Returns the memory and disk of a node in a sample; undefined if it did not respond. */
export function usageIn(sample: Figures | undefined, node: string): NodeUsage | undefined {
  return sample?.nodes.find(({ name }) => name === node);
}
