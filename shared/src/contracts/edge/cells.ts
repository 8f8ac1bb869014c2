import { z } from 'zod';

/** In a request: the cell that the client expects. In a response: the cell that has served the request. */
export const cellHeader = 'grapevine-cell';

/** Where a gateway with cells lists its cells for operators. */
export const cellsPath = '/.well-known/grapevine-cells';

export const cellListSchema = z.object({
  /** The caller's cell. */
  cell: z.string(),
  cells: z.array(
    z.object({
      name: z.string(),
      hosts: z.array(z.string()).readonly(),
      /** `ready`, or why the gateway cannot serve the cell: `starting`, `distrusted` or `unreachable`. */
      status: z.string(),
    }),
  ),
});
export type CellList = z.output<typeof cellListSchema>;
