/** Reduces violations to small examples, sorts them by kind, and describes them. */
import type { TestRequest } from './cases/requests.ts';
import type { Outcome } from './exchange.ts';
import { type Violation, violationOf } from './oracle/properties.ts';
import { isBlock, passesHost, type RouteTable, usualMethods } from './route-table.ts';
import type { RealServer } from './servers/real-server.ts';
import { type Resource, textOf } from './site-map.ts';
import { startTableGateway, type TableGateway } from './table-gateway.ts';

export interface Finding {
  readonly table: RouteTable;
  readonly request: TestRequest;
  readonly outcome: Outcome;
  readonly violation: Violation;
}

/** The findings of one kind. */
export interface Findings {
  count: number;
  /** The number of the first request that showed it. */
  readonly first: number;
  readonly example: Finding;
}

/** Leaves out the respellings that the violation does not need. `gateway` has the finding's table. */
export async function withFewerRespellings(finding: Finding, gateway: TableGateway): Promise<Finding> {
  const all = finding.request.respellings;
  const fewer = [[], ...all.map((one) => [one])].filter(({ length }) => length < all.length);
  for (const respellings of fewer) {
    const smaller = await tryInstead(finding, gateway, { request: { ...finding.request, respellings } });
    if (smaller !== finding) return smaller;
  }
  return finding;
}

/** Leaves out the routes that the violation does not need. */
export async function withFewerRoutes(finding: Finding, server: RealServer): Promise<Finding> {
  const { entrance, skipped } = finding.violation;
  let smallest = finding;
  for (const needless of finding.table.routes.filter((route) => route !== entrance && route !== skipped)) {
    const table = { ...smallest.table, routes: smallest.table.routes.filter((route) => route !== needless) };
    await using gateway = await startTableGateway(table, server);
    if (gateway !== undefined) smallest = await tryInstead(smallest, gateway, { table });
  }
  return smallest;
}

async function tryInstead(finding: Finding, gateway: TableGateway, change: Partial<Finding>): Promise<Finding> {
  const { table, request } = { ...finding, ...change };
  const outcome = await gateway.send(request);
  const violation = violationOf(table, request, outcome);
  return violation?.property === finding.violation.property ? { table, request, outcome, violation } : finding;
}

export function kindOf(finding: Finding): string {
  const respellings = new Set(finding.request.respellings.map(({ respelling }) => respelling.name));
  const cause = respellings.size > 0 ? [...respellings].sort().join(' and ') : `plain, ${likelyCause(finding)}`;
  return `${finding.violation.property}: ${cause}`;
}

/** Names what is special about the routes of a plain request. It only sorts findings. */
function likelyCause({ violation: { entrance, skipped }, request }: Finding): string {
  if (entrance === undefined || skipped === undefined) return request.plain.method;
  const rule = isBlock(skipped) ? 'a block' : 'a route';
  if (entrance.rewrite !== undefined || skipped.rewrite !== undefined) return `${rule} and a rewrite`;
  if (!usualMethods.includes(request.plain.method)) return `${rule} and a method of WebDAV`;
  if (skipped.hosts?.includes(request.plain.host) === false) {
    return `${rule} for another host, where Host is ${passesHost(entrance) ? '' : 'not '}passed on`;
  }
  return `${rule} that overlaps`;
}

export function describeFindings(kind: string, { count, first, example }: Findings): string {
  const { table, outcome, violation } = example;
  const lines = [
    `${kind} (${count} times, first in request ${first})`,
    ...table.routes.map((route) => `route     ${JSON.stringify(route)}`),
    table.cors && `cors      ${JSON.stringify(table.cors)}`,
    ...outcomeLines(outcome),
    violation.entrance && `through   ${violation.entrance.name}`,
    violation.skipped && `skipped   ${violation.skipped.name}`,
  ];
  return lines.filter((line) => line !== undefined).join('\n  ');
}

export function outcomeLines(outcome: Outcome): readonly string[] {
  const { request, status, served, written, servedFromBody, allowedOrigin } = outcome;
  const resourceText = ({ method, site, path }: Resource): string => `${method} ${site}${textOf(path)}`;
  return [
    `request   ${request.method} ${request.target} ${JSON.stringify(request.headers)}`,
    request.body && `body      ${JSON.stringify(request.body)}`,
    `response  ${status ?? 'none'}${allowedOrigin === undefined ? '' : `, readable by ${allowedOrigin}`}`,
    served && `served    ${resourceText(served)}`,
    written && `written   ${resourceText(written)}`,
    servedFromBody && `then      ${servedFromBody}`,
  ].filter((line) => line !== undefined);
}
