/** Edits tables, and sends the requests that their rules have refused once more. */
import { logOpenedPaths, type OpenedPath } from '@grapevine/gateway/reload/opened-paths.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import type { Edit } from './cases/edits.ts';
import type { TestRequest } from './cases/requests.ts';
import { outcomeLines } from './findings.ts';
import { isAnnounced, isOpened } from './oracle/openings.ts';
import type { RouteTable } from './route-table.ts';
import type { RealServer } from './servers/real-server.ts';
import { startTableGateway, type TableGateway } from './table-gateway.ts';

export class EditTrial {
  readonly counts = { edits: 0, sentAfterEdits: 0, openedByEdits: 0 };
  readonly #server: RealServer;
  /** The first example for each kind of edit. */
  readonly #problems = new Map<string, string>();

  constructor(server: RealServer) {
    this.#server = server;
  }

  get problems(): readonly string[] {
    return [...this.#problems.values()];
  }

  /** `before` runs `table`, and has refused the `requests`. */
  async tryEdit(table: RouteTable, before: TableGateway, edit: Edit, requests: readonly TestRequest[]): Promise<void> {
    await using gateway = await startTableGateway(table, this.#server, edit.routes);
    if (gateway === undefined) return;
    this.counts.edits++;
    const lines = await linesOfReload(before, gateway);
    for (const request of requests) {
      const outcome = await gateway.send(request);
      this.counts.sentAfterEdits++;
      if (!isOpened(table, request, outcome)) continue;
      this.counts.openedByEdits++;
      if (isAnnounced(table, edit, lines, outcome)) continue;
      const description = [
        `an edit has opened a path${edit.mayOpen ? ', and the reload does not say so' : ''}: ${edit.name}`,
        ...table.routes.map((route) => `before    ${JSON.stringify(route)}`),
        ...edit.routes.map((route) => `after     ${JSON.stringify(route)}`),
        ...lines.map((line) => `logged    ${JSON.stringify(line)}`),
        ...outcomeLines(outcome),
        `through   ${outcome.routeName}`,
      ];
      this.#problems.getOrInsert(edit.name, description.join('\n  '));
    }
  }
}

async function linesOfReload(before: TableGateway, next: TableGateway): Promise<readonly OpenedPath[]> {
  const lines: OpenedPath[] = [];
  const destination = { write: (line: string) => void lines.push(JSON.parse(line)) };
  const logger = createLogger({ name: 'gateway', level: 'warn', destination });
  await logOpenedPaths(before.config, next.config, logger, new ManualClock());
  return lines;
}
