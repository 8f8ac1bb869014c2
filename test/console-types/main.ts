/** `node test/console-types/main.ts`: writes the types of the console's GraphQL operations. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { documents } from '../../bff-web/console/src/api/documents.ts';
import { root } from '../../tools/runner/test-files.ts';
import { operationTypes, operationTypesPath } from './operation-types.ts';

writeFileSync(join(root, operationTypesPath), await operationTypes(documents));
