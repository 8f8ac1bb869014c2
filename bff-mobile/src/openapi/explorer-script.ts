/** RapiDoc, as a module for browsers. The build of the package replaces this file by the text that it exports. */
import { readFileSync } from 'node:fs';

export const explorerScript = readFileSync(new URL(import.meta.resolve('rapidoc')), 'utf8');
