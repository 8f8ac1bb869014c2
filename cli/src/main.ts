import { resolve } from 'node:path';
import { forbidGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { runCommandLine } from './command-line.ts';

forbidGeneratedCode(process);

process.exitCode = await runCommandLine(process, { root: resolve(import.meta.dirname, '../..') });
