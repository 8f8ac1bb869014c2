import type { WorstInput } from './worst-input.ts';

export const graphqlDocuments: readonly WorstInput[] = [];
