/** RapiDoc, as a module for browsers. The build of the package replaces this file by the text that it exports. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

export const explorerScript = readFileSync(createRequire(import.meta.url).resolve('rapidoc'), 'utf8');
