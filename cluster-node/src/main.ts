import { setFlagsFromString } from 'node:v8';
import { forbidGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { runService } from '@grapevine/shared/run-service/run-service.ts';
import { startNode } from './start/start-node.ts';

forbidGeneratedCode(process);

// Collects the whole heap when it has doubled. By default, V8 does so whenever that takes only 3 % of the elapsed time,
// which is a seventh of the CPU time of a node that mostly waits for its disk.
setFlagsFromString('--heap-growing-percent=100');
// If most objects from one place in the code have lived long, V8 creates the next ones in the old generation. A node
// uses the same code for records that it caches and for records that it drops at once, so that guess is often wrong,
// and costs a third of the CPU time of a page or of scattered writes.
setFlagsFromString('--no-allocation-site-pretenuring');

await runService({ name: 'cluster-node', instance: (config) => config.node.name, start: startNode }, process);
