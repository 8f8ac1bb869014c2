/** Sends generated requests through gateways with generated tables to one server, and judges each outcome. */
import { Dice } from './cases/dice.ts';
import { generateEdit } from './cases/edits.ts';
import { ordinaryRequest } from './cases/ordinary-requests.ts';
import { generateRequest, type TestRequest } from './cases/requests.ts';
import { generateTable } from './cases/tables.ts';
import { EditTrial } from './edit-trial.ts';
import {
  describeFindings,
  type Finding,
  type Findings,
  kindOf,
  withFewerRespellings,
  withFewerRoutes,
} from './findings.ts';
import { routeThatMustForward, violationOf } from './oracle/properties.ts';
import type { RouteTable } from './route-table.ts';
import type { RealServer } from './servers/real-server.ts';
import { startTableGateway, type TableGateway } from './table-gateway.ts';

export interface Plan {
  readonly seed: number;
  readonly requests: number;
}

export interface Counts {
  acceptedTables: number;
  refusedTables: number;
  requests: number;
  served: number;
  servedRespelled: number;
  destinationsWritten: number;
  /** Requests with a generated body that reached the server. */
  bodiesForwarded: number;
  refused: number;
  /** Plain requests that the gateway had to forward. */
  promised: number;
  /** Requests with real-world paths that the gateway had to forward. */
  promisedOrdinary: number;
}

type AllCounts = Counts & EditTrial['counts'];

export interface Result {
  readonly counts: AllCounts;
  /** By kind: how many ordinary requests for unprotected resources were sent, and how many the gateway refused. */
  readonly ordinary: ReadonlyMap<string, { sent: number; refused: number }>;
  /** Descriptions of each kind of violation, and of what the run did too seldom to prove anything. */
  readonly problems: readonly string[];
}

/** A new gateway costs as much as some dozens of requests, and a table has few cases beyond these. */
const requestsPerTable = 40;
/** This many of them also serve as the beginning of an ordinary request. */
const ordinaryPerTable = 10;
/** An edit needs a second gateway, so only some tables get one. */
const editChance = 0.5;
/** The statuses by which a route's rules refuse. 404 does not count, because a path without a route gets it too. */
const refusals: readonly unknown[] = [401, 403];
/** Ends a run in which the configuration refuses everything. */
const maxRefusedInARow = 100;
/** The share of additional requests for the tables of file servers. Most of them list folders. */
const fileServerShare = 0.1;

/** A longer run with the same seed has the same cases, and more. */
export async function run(server: RealServer, { seed, requests }: Plan): Promise<Result> {
  const trial = new Trial(server);
  await trial.tryTables({ seed, requests }, (dice) => generateTable(dice, false));
  await trial.tryTables({ seed, requests: Math.ceil(requests * fileServerShare) }, (dice) => generateTable(dice, true));
  const counts = { ...trial.counts, ...trial.edits.counts };
  const problems = [...(await trial.describeFindings()), ...trial.edits.problems, ...gapsIn(counts)];
  return {
    counts,
    ordinary: trial.ordinary,
    problems: problems.map((text) => `${server.name}, seed ${seed}: ${text}`),
  };
}

class Trial {
  readonly counts: Counts = {
    acceptedTables: 0,
    refusedTables: 0,
    requests: 0,
    served: 0,
    servedRespelled: 0,
    destinationsWritten: 0,
    bodiesForwarded: 0,
    refused: 0,
    promised: 0,
    promisedOrdinary: 0,
  };
  readonly ordinary = new Map<string, { sent: number; refused: number }>();
  readonly edits: EditTrial;
  readonly #server: RealServer;
  readonly #byKind = new Map<string, Findings>();

  constructor(server: RealServer) {
    this.#server = server;
    this.edits = new EditTrial(server);
  }

  async tryTables({ seed, requests }: Plan, generate: (dice: Dice) => RouteTable): Promise<void> {
    const dice = new Dice(seed);
    const end = this.counts.requests + requests;
    for (let refused = 0; this.counts.requests < end && refused < maxRefusedInARow;) {
      // Each table has its own dice, so that the later ones stay the same if the configuration refuses it.
      const own = new Dice(dice.seed());
      const count = Math.min(requestsPerTable, end - this.counts.requests);
      refused = (await this.#tryTable(generate(own), own, count)) ? 0 : refused + 1;
    }
  }

  /** Returns whether the configuration accepts the table. */
  async #tryTable(table: RouteTable, dice: Dice, requests: number): Promise<boolean> {
    const { counts } = this;
    await using gateway = await startTableGateway(table, this.#server);
    counts[gateway === undefined ? 'refusedTables' : 'acceptedTables']++;
    if (gateway === undefined) return false;
    const generated = Array.from({ length: requests }, () => generateRequest(dice, table));
    const refusedByRules: TestRequest[] = [];
    for (const request of generated) {
      const outcome = await gateway.send(request);
      counts.requests++;
      if (outcome.served !== undefined) counts.served++;
      if (outcome.served !== undefined && request.respellings.length > 0) counts.servedRespelled++;
      if (outcome.written !== undefined) counts.destinationsWritten++;
      if (outcome.isFromServer && outcome.request.body !== undefined) counts.bodiesForwarded++;
      if (!outcome.isFromServer && refusals.includes(outcome.status)) counts.refused++;
      if (outcome.isRefusedByRule === true) refusedByRules.push(request);
      if (routeThatMustForward(table, request) !== undefined) counts.promised++;
      const violation = violationOf(table, request, outcome);
      if (violation === undefined) continue;
      this.#note(await withFewerRespellings({ table, request, outcome, violation }, gateway));
    }
    for (const request of generated.slice(0, ordinaryPerTable)) await this.#tryOrdinary(table, gateway, dice, request);
    if (refusedByRules.length > 0 && dice.chance(editChance)) {
      await this.edits.tryEdit(table, gateway, generateEdit(dice, table), refusedByRules);
    }
    return true;
  }

  async #tryOrdinary(table: RouteTable, gateway: TableGateway, dice: Dice, generated: TestRequest): Promise<void> {
    const ordinary = ordinaryRequest(dice, table, generated);
    if (ordinary === undefined) return;
    const { kind, isPromised, request } = ordinary;
    const outcome = await gateway.send(request);
    const tally = this.ordinary.getOrInsert(kind, { sent: 0, refused: 0 });
    tally.sent++;
    if (isPromised) this.counts.promisedOrdinary++;
    if (outcome.isFromServer) return;
    tally.refused++;
    if (isPromised) this.#note({ table, request, outcome, violation: { property: 'an ordinary request was refused' } });
  }

  #note(example: Finding): void {
    this.#byKind.getOrInsert(kindOf(example), { count: 0, first: this.counts.requests, example }).count++;
  }

  async describeFindings(): Promise<readonly string[]> {
    const texts: string[] = [];
    for (const [kind, findings] of [...this.#byKind].sort(([one], [other]) => one.localeCompare(other))) {
      const example = await withFewerRoutes(findings.example, this.#server);
      texts.push(describeFindings(kind, { ...findings, example }));
    }
    return texts;
  }
}

/** A gateway that refuses everything, or a server that serves nothing, would have all the properties. */
function gapsIn(counts: AllCounts): readonly string[] {
  const least: readonly (readonly [keyof AllCounts, number])[] = [
    ['acceptedTables', 2 * counts.refusedTables],
    ['served', counts.requests / 20],
    ['servedRespelled', counts.requests / 50],
    ['destinationsWritten', Math.floor(counts.requests / 2_000)],
    ['bodiesForwarded', Math.floor(counts.requests / 500)],
    ['refused', counts.requests / 20],
    ['promised', counts.requests / 30],
    ['promisedOrdinary', counts.requests / 50],
    ['sentAfterEdits', counts.requests / 50],
    ['openedByEdits', Math.floor(counts.requests / 2_000)],
  ];
  return least
    .filter(([name, expected]) => counts[name] < expected)
    .map(([name, expected]) => `the run proves little: ${name} is ${counts[name]}; expected ${Math.ceil(expected)}`);
}
