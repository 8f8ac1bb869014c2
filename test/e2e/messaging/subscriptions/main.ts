/** Repeatedly kills the node that serves subscriptions, and then also their BFF: `--kills 20`. */
import { parseArgs } from 'node:util';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { startCluster } from '../../cluster.ts';
import { killUnderCrowd } from './crowd.ts';
import { killServingNodes } from './kill-serving-nodes.ts';

const { values } = parseArgs({ options: { kills: { type: 'string', default: '20' } } });

await using directory = await temporaryFolder();
const cluster = await startCluster({ dataDir: directory.path });
try {
  console.log(JSON.stringify(await killServingNodes(cluster, Number(values.kills)), null, 2));
  console.log(JSON.stringify(await killUnderCrowd(cluster, Number(values.kills)), null, 2));
} finally {
  await cluster.stop();
}
