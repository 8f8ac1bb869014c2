/**
 * `node tools/docs/main.ts`: writes the pages of docs/ that are printed from code, and from what a cluster says of
 * itself.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startCluster, stopCluster } from '../../test/e2e/cluster.ts';
import { scrape } from '../../test/e2e/metrics.ts';
import { temporaryFolder } from '../../test/fixtures/temporary-folder.ts';
import { root } from '../runner/test-files.ts';
import { commandsPage } from './commands-page.ts';
import { configurationPage } from './configuration-page.ts';
import { errorsPage } from './errors-page.ts';
import { libraryPage } from './library-page.ts';
import { everyProcess, metricsPage } from './metrics-page.ts';

writeFileSync(join(root, 'docs/reference/errors.md'), errorsPage());
writeFileSync(join(root, 'docs/reference/configuration.md'), configurationPage());
writeFileSync(join(root, 'docs/reference/commands.md'), commandsPage());
writeFileSync(join(root, 'docs/reference/library.md'), libraryPage());

await using resources = new AsyncDisposableStack();
const { path: dataDir } = resources.use(await temporaryFolder());
const cluster = resources.adopt(
  await startCluster({ dataDir, nodes: 1, environment: await everyProcess() }),
  stopCluster,
);
writeFileSync(join(root, 'docs/reference/metrics.md'), metricsPage(await scrape(cluster)));
