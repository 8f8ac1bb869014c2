import type { PlannedProcess } from '@grapevine/shared/config/planned-processes.ts';
import { filesHeader } from '@grapevine/shared/contracts/cluster/health-headers.ts';
import { fileReportSchema } from '@grapevine/shared/files/file-report.ts';
import type { HostCertificate } from '@grapevine/shared/health/certificate-problems.ts';
import type { HostFacts } from '@grapevine/shared/health/host-facts.ts';
import { hostsNamed } from '@grapevine/shared/health/problem.ts';
import { z } from 'zod';
import type { AskProcess } from './ask-process.ts';
import { checkMs, type ProcessReport } from './check-process.ts';
import { type ComparisonRules, compareFiles, type ProcessFiles } from './compare-files.ts';
import { fetchChecks, type Observation, silencesIn } from './observations.ts';

export interface HostSources extends ComparisonRules {
  readonly plan: () => readonly PlannedProcess[];
  readonly checkProcesses: () => Promise<ProcessReport[]>;
  readonly ask: AskProcess;
  /** The id of this process in its `FileReport`. */
  readonly processId: string;
  /** What this host is called if it does not find itself in the plan. */
  readonly hostName: string;
}

export interface HostComparison extends HostFacts {
  readonly certificates: readonly HostCertificate[];
}

type Reachable = PlannedProcess & { readonly url: string };

/**
 * The most instances of bff-web that are asked which processes they reach. Each of these observers checks every
 * process. With five observers, three can outvote two that have a network fault themselves.
 */
const maxObservers = 5;
/**
 * Twice the time of a check, because another observer may be waiting for a check that fails, and a first report of
 * files has to compute the fingerprints.
 */
const reportMs = 2 * checkMs;

const responseSchema = z.object({ version: z.string(), report: fileReportSchema });

/** Asks all planned processes for their files, and other instances of bff-web for their checks. Never rejects. */
export async function compareHosts(sources: HostSources): Promise<HostComparison> {
  const plan = sources.plan().filter((one): one is Reachable => one.url !== undefined);
  const ownChecks = sources.checkProcesses();
  const peers = plan.filter(({ role }) => role === 'bff-web').slice(0, maxObservers);
  const [checks, observations, responses] = await Promise.all([
    ownChecks,
    Promise.all(peers.map((peer) => unlessSilent(peer.url, ownChecks, (signal) => observe(peer, sources.ask, signal)))),
    Promise.all(plan.map((one) => unlessSilent(one.url, ownChecks, (signal) => fetchFiles(one, sources.ask, signal)))),
  ]);
  const reports = responses.filter((one) => 'report' in one);
  const observer = reports.find(({ report }) => report.processId === sources.processId)?.host ?? sources.hostName;
  const others = observations.flat().filter((one) => one.observer !== observer);
  const silences = silencesIn(
    plan.map(({ url }) => url),
    [{ observer, checks }, ...others],
  );
  // A process that does not respond at all is reported as a separate problem.
  const unreported = responses.filter((one) => !('report' in one) && !isSilent(one.url, checks));
  const hidden = plan.filter(({ role, publicPort }) => role === 'gateway' && publicPort === undefined);
  return {
    observer,
    silences,
    rejectedFiles: rejectedIn(reports),
    certificates: certificatesIn(reports),
    differences: compareFiles(reports, sources),
    unchecked: sentenceAbout(unreported, (hosts) => `The files of ${hosts} could not be checked.`),
    notes: sentenceAbout(hidden, (hosts) => `The gateway's port for clients is not checked on ${hosts}.`),
  };
}

/** Runs `request`, but aborts it as soon as `ownChecks` show that the process does not respond. */
async function unlessSilent<Result>(
  url: string,
  ownChecks: Promise<ProcessReport[]>,
  request: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const limit = new AbortController();
  const timer = setTimeout(() => limit.abort(), reportMs);
  const result = request(limit.signal).finally(() => clearTimeout(timer));
  if (isSilent(url, await ownChecks)) limit.abort();
  return result;
}

async function observe({ host, url }: Reachable, ask: AskProcess, signal: AbortSignal): Promise<Observation[]> {
  const checks = await fetchChecks(url, ask, signal);
  return checks === undefined ? [] : [{ observer: host, checks }];
}

function isSilent(url: string, checks: readonly ProcessReport[]): boolean {
  return checks.some((one) => one.url === url && one.trouble !== undefined);
}

/** Returns the process without a report if it fails to give one. */
async function fetchFiles(process: Reachable, ask: AskProcess, signal: AbortSignal): Promise<ProcessFiles | Reachable> {
  try {
    const text = await ask(process.url, '/healthz', {
      headers: { [filesHeader]: '1' },
      signal,
    });
    return { ...process, ...responseSchema.parse(JSON.parse(text)) };
  } catch {
    return process;
  }
}

function rejectedIn(reports: readonly ProcessFiles[]): HostFacts['rejectedFiles'] {
  const all = reports.flatMap(({ host, report }) => report.rejected.map((file) => ({ ...file, host })));
  return [...new Map(all.map((one) => [`${one.host} ${one.path}`, one])).values()];
}

/** Leaves out the certificates of gateways, which `Service.certificates` has. */
function certificatesIn(reports: readonly ProcessFiles[]): HostCertificate[] {
  const all = reports.flatMap(({ host, report: { certificates = [] } }) =>
    certificates.filter(({ option }) => !option.startsWith('gateway.')).map((one) => ({ ...one, host })),
  );
  return [...new Map(all.map((one) => [`${one.host} ${one.option}`, one])).values()];
}

function sentenceAbout(processes: readonly PlannedProcess[], words: (hosts: string) => string): string[] {
  return processes.length === 0 ? [] : [words(hostsNamed(processes.map(({ host }) => host)))];
}
