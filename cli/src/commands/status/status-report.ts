/** Reads what `status` shows: the reports of the servers, and what the nodes sign. */
import { setTimeout as delay } from 'node:timers/promises';
import { elapsedMs, type SendDocument } from '@grapevine/shared/audit/graphql-prover.ts';
import { agreementFields } from '@grapevine/shared/contracts/cluster/agreement.ts';
import { ineligibilityFields, ineligibilitySchema } from '@grapevine/shared/contracts/cluster/ineligibility.ts';
import { nodeSpaceFields, nodeSpaceSchema } from '@grapevine/shared/contracts/cluster/node-space.ts';
import type { CellList } from '@grapevine/shared/contracts/edge/cells.ts';
import { hashSchema, originSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { catchUpSchema, memberStateSchema } from '@grapevine/shared/contracts/node-api.ts';
import { hostCertificateFields, hostCertificateSchema } from '@grapevine/shared/health/certificate-problems.ts';
import { hostFactsSchema, hostFields } from '@grapevine/shared/health/host-facts.ts';
import { type HostProblem, judgeHosts } from '@grapevine/shared/health/host-problems.ts';
import type { Problem } from '@grapevine/shared/health/problem.ts';
import { processFactsSchema, processFields } from '@grapevine/shared/health/process-problems.ts';
import { type ReadGroups, readGroups } from '@grapevine/shared/health/read-groups.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { estimateFields, estimateSchema } from '@grapevine/shared/progress/progress.ts';
import type { AgreementProver } from '@grapevine/shared/verifier/agreement/agreement-prover.ts';
import { type Finding, maxProofAgeMs } from '@grapevine/shared/verifier/agreement/finding.ts';
import { z } from 'zod';
import type { GatewayClient } from '../../calls/gateway-client.ts';
import type { FirstResponse } from './status-gateways.ts';

const instanceSchema = z.object({
  upstream: z.string(),
  url: z.string(),
  state: z.string(),
  inUse: z.boolean(),
  reason: z.string(),
});

const reportSchema = z.object({
  nodes: z.array(
    z.object({
      name: z.string(),
      origin: originSchema,
      state: memberStateSchema,
      reachable: z.boolean(),
      http: z.string(),
      udp: z.string(),
      root: hashSchema.nullable(),
      messages: z.int().nullable(),
      catchUp: catchUpSchema.nullable(),
      progress: z.array(estimateSchema).nullish(),
      quarantined: z.int().nullable(),
      mendedViews: z.int().nullable(),
      damage: z.object({ records: z.int(), lastFoundAt: z.iso.datetime().nullable() }).nullable(),
      forks: z.int().nullable(),
      brokenObjects: z.array(z.string()).nullable(),
      trouble: z.string().nullable(),
      version: z.string().nullable(),
      commit: z.string().nullable(),
      disk: nodeSpaceSchema.shape.disk,
      pruning: nodeSpaceSchema.shape.pruning,
      agreement: nodeSpaceSchema.shape.agreement,
      voters: z.array(z.string()).nullable(),
      deadPeers: z.array(z.string()).nullable(),
      unfitness: ineligibilitySchema.nullable(),
    }),
  ),
  services: z.array(
    z.object({
      kind: z.enum(['gateway', 'bff']),
      name: z.string(),
      url: z.string(),
      version: z.string().nullable(),
      commit: z.string().nullable(),
      available: z.boolean(),
      certificates: z.array(z.object({ option: z.string(), expiresAt: z.iso.datetime() })),
    }),
  ),
  gateways: z.array(z.object({ name: z.string(), instances: z.array(instanceSchema), troubles: z.array(z.string()) })),
  processes: z.array(processFactsSchema),
  hosts: hostFactsSchema.optional(),
  contestedNames: z.array(z.string()).optional(),
  overloaded: z.array(z.string()).optional(),
  certificates: z.array(hostCertificateSchema).optional(),
  consistency: z.object({
    verdict: z.enum(['equal', 'behind', 'forked', 'unreachable']),
    pairs: z.array(z.object({ a: z.string(), b: z.string(), state: z.string(), by: z.int() })),
  }),
});
type Report = z.infer<typeof reportSchema>;

export interface Status extends Report, ReadGroups, Partial<CellList> {
  readonly failures: readonly Problem[];
  readonly finding: Finding;
  /** The age of the proof: the replicas agree up to this long ago; undefined without a proof. */
  readonly proofAgeMs: number | undefined;
  readonly nowMs: number;
}

/** Fields that a bff-web of 0.7.0 does not have. */
const newFields = `overloaded ${hostCertificateFields} nodes { progress { ${estimateFields} } }`;

const queryWith = (moreFields: string): string => `{
  cluster {
    nodes { name origin state reachable http udp root messages catchUp { from entries of bytesPerSecond } quarantined mendedViews forks trouble version commit brokenObjects ${nodeSpaceFields} ${agreementFields} damage { records lastFoundAt } voters ${ineligibilityFields} deadPeers }
    services { kind name url version commit available certificates { option expiresAt } }
    consistency { verdict pairs { a b state by } }
    gateways { name troubles instances { upstream url state inUse reason } }
    ${processFields}
    ${hostFields} contestedNames ${moreFields}
  }
}`;

/** Milliseconds between two rounds of statements: time for pushes to arrive. */
const roundPauseMs = 200;

export function senderOf(client: GatewayClient): SendDocument {
  return (document, variables) => client.graphql(z.record(z.string(), z.unknown()), document, variables);
}

export async function fetchReport(client: GatewayClient): Promise<Report & Partial<CellList>> {
  const ask = (fields: string) => client.graphql(z.object({ cluster: reportSchema }), queryWith(fields));
  const { cluster } = await ask(newFields).catch((error: unknown) => {
    if (!(error instanceof Error && error.message.includes('Cannot query field "overloaded"'))) throw error;
    return ask('');
  });
  return { ...cluster, ...(await client.cells()) };
}

/** Returns the problems that bff-web can find without any node. */
export async function fetchHostProblems(client: GatewayClient): Promise<readonly HostProblem[]> {
  const schema = z.object({ cluster: reportSchema.pick({ processes: true, hosts: true }) });
  const { cluster } = await client.graphql(schema, `query Hosts { cluster { ${processFields} ${hostFields} } }`);
  return judgeHosts(cluster.processes, cluster.hosts, []).problems;
}

/** Adds the queues and the proof to a report. */
export async function fetchStatus(
  { result: report, client, failures }: FirstResponse<Report>,
  prover: AgreementProver,
): Promise<Status> {
  // Both run concurrently, because each can take seconds in a broken cluster.
  const [groups, finding] = await Promise.all([readGroups(senderOf(client)), prove(prover, report)]);
  const proofAgeMs = finding.kind === 'proven' ? Math.round(elapsedMs() - finding.upToMs) : undefined;
  return { ...report, ...groups, failures, finding, proofAgeMs, nowMs: systemClock.wallMs() };
}

/** Runs rounds until a round has a result. That takes longest if a node lags. */
async function prove(prover: AgreementProver, { nodes }: Report): Promise<Finding> {
  const endMs = elapsedMs() + 2 * maxProofAgeMs;
  do {
    const finding = await prover.check(nodes);
    if (finding.kind !== 'checking') return finding;
    await delay(roundPauseMs);
  } while (elapsedMs() < endMs);
  return { kind: 'unproven', reason: 'The nodes respond too slowly.', isInStep: false };
}
