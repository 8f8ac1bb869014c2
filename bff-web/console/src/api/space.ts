import { nodeSpaceFields, nodeSpaceSchema } from '@grapevine/shared/contracts/cluster/node-space.ts';
import { z } from 'zod';

export const spaceQuery = `query Space { cluster { nodes { name ${nodeSpaceFields} } } }`;

export const spaceSchema = z.object({ cluster: z.object({ nodes: z.array(nodeSpaceSchema) }) });
