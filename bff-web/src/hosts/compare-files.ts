/** Finds the files and settings that differ between hosts. The result contains no fingerprints. */
import { basename } from 'node:path';
import type { PlannedProcess } from '@grapevine/shared/config/planned-processes.ts';
import type { FileReport, SharedOption } from '@grapevine/shared/files/file-report.ts';
import type { Difference, Variant } from '@grapevine/shared/health/host-facts.ts';

export interface ProcessFiles extends Pick<PlannedProcess, 'role' | 'host'> {
  readonly version: string;
  readonly report: FileReport;
}

export interface ComparisonRules {
  /** The cell of this BFF. */
  readonly cell: string | undefined;
  readonly rotateAfterMs: number;
}

interface Copy extends SharedOption {
  readonly host: string;
  /** The release that has read a setting; undefined for a file. */
  readonly version?: string;
}

/** The time that the manual gives a changed file to reach all hosts. */
const spreadMs = 15_000;
/** The time that an operator has for each step of a rotation. */
const rotationStepMs = 3_600_000;

const edgeKey = 'secrets.edgeKeyFile';
/** A process also reports options of other roles, which may be unused defaults, or belong to another cell. */
const optionsOfRole: Readonly<Record<PlannedProcess['role'], RegExp>> = {
  gateway: /^(gateway\.|secrets\.edgeKeyFile)/,
  'bff-web': /^(bffWeb\.|secrets\.|endUsers)/,
  'bff-mobile': /^(bffMobile\.|secrets\.|endUsers)/,
  'bff-service': /^(bffService\.|secrets\.|endUsers)/,
  node: /^(node\.|archive\.|secrets\.clusterKeyFile)/,
  webhooks: /^webhooks\./,
  bridge: /^bridge\./,
};

export function compareFiles(processes: readonly ProcessFiles[], rules: ComparisonRules): Difference[] {
  const all = processes.flatMap((process) => copiesOf(process, rules.cell));
  return [...Map.groupBy(all, groupOf).values()].flatMap((copies) => {
    const [first] = copies;
    if (first === undefined) return [];
    const { option, version, fingerprints } = first;
    const variants = variantsOf(copies);
    const isServiceKey = option.startsWith('secrets.');
    if (variants.length === 1 && !(isServiceKey && fingerprints.length > 1)) return [];
    const state = stateOf(copies, isServiceKey ? rules.rotateAfterMs : 0);
    return { option, isSetting: version !== undefined, state, variants };
  });
}

/** Returns the key by which a host's copy of a file or setting is grouped. Only copies with one key are compared. */
function groupOf({ option, version, path }: Copy): string {
  // Settings include their defaults, which can change from one release to the next.
  if (version !== undefined) return `${option} ${version}`;
  // Two gateways may serve different callers, and so have different credentials on purpose. Their files then have
  // different names, or `grapevine init` would overwrite them. So only files with the same name are compared.
  return option.startsWith('gateway.') ? `${option} ${basename(path)}` : option;
}

function copiesOf({ role, host, version, report }: ProcessFiles, cell: string | undefined): Copy[] {
  const files = role === 'gateway' ? withEdgeKeyOf(cell, report.files) : report.files;
  const options = [...files, ...report.settings.map((one) => ({ ...one, version }))];
  return options.filter(({ option }) => optionsOfRole[role].test(option)).map((one) => ({ ...one, host }));
}

/**
 * A gateway with cells has the edge key under `gateway.cells.NAME.edgeKeyFile`, whereas the BFFs have it under
 * `secrets.edgeKeyFile`. Renames the option, so that the two can be compared.
 */
function withEdgeKeyOf(cell: string | undefined, files: readonly SharedOption[]): readonly SharedOption[] {
  if (!files.some(({ option }) => /^gateway\.cells\..*\.edgeKeyFile$/.test(option))) return files;
  return files
    .filter(({ option }) => option !== edgeKey)
    .map((one) => (one.option === `gateway.cells.${cell}.edgeKeyFile` ? { ...one, option: edgeKey } : one));
}

function variantsOf(copies: readonly Copy[]): Variant[] {
  const groups = Map.groupBy(copies, ({ fingerprints }) => fingerprints.join());
  return Array.from(groups.values(), (equal) => ({
    hosts: [...new Set(equal.map(({ host }) => host))],
    path: equal[0]?.path ?? '',
    ageSeconds: Math.floor(lastChangeMs(equal) / 1_000),
  })).sort((a, b) => b.hosts.length - a.hosts.length);
}

function stateOf(
  copies: readonly Copy[],
  rotateAfterMs: number,
): 'rotating' | 'unfinished' | 'spreading' | 'different' {
  const ageMs = lastChangeMs(copies);
  const sealing = new Set(copies.map(({ fingerprints }) => fingerprints[0]));
  const allOpenAll = copies.every(({ fingerprints }) => sealing.isSubsetOf(new Set(fingerprints)));
  if (allOpenAll) return ageMs < rotationStepMs + rotateAfterMs ? 'rotating' : 'unfinished';
  return ageMs < Math.max(spreadMs, rotateAfterMs / 2) ? 'spreading' : 'different';
}

function lastChangeMs(copies: readonly Copy[]): number {
  return Math.min(...copies.map(({ ageMs }) => ageMs));
}
