/** The state of an auditor, the directory of evidence beside it, and the file with the keys of the nodes. */
import { join } from 'node:path';
import { decodeKeys, decodeState } from '@grapevine/shared/verifier/audit/audit-state.ts';
import type { AuditReport, AuditState, Finding, PinnedKey } from '@grapevine/shared/verifier/audit/report.ts';
import { CommandError } from '../../command-error.ts';
import { readIfExists } from '../../files/read-if-exists.ts';
import { writeJson } from '../../files/write-json.ts';

/**
 * Returns undefined before the first audit. A corrupted file is an error, because starting afresh would forget what
 * earlier audits have verified.
 */
export function readState(path: string): Promise<AuditState | undefined> {
  return readJson(path, decodeState);
}

/** Reads a file that `exportKeys` has written. Throws `CommandError`. */
export async function readKeys(path: string): Promise<readonly PinnedKey[]> {
  const keys = await readJson(path, decodeKeys);
  if (keys === undefined) throw new CommandError(`there is no file ${path}; audit --export-keys writes one.`);
  return keys;
}

export async function exportKeys(path: string, { keys }: AuditState): Promise<void> {
  if (keys === undefined) throw new CommandError('there are no keys to export, because no node has signed.');
  await writeJson(path, keys);
}

async function readJson<T>(path: string, decode: (json: unknown) => T): Promise<T | undefined> {
  try {
    const text = await readIfExists(path);
    return text === undefined ? undefined : decode(JSON.parse(text));
  } catch (error) {
    throw new CommandError(`cannot read ${path}: ${(error as Error).message}.`);
  }
}

/** Writes a file per finding that fails the audit, and then the state. Returns the paths of the findings. */
export async function saveReport(path: string, { findings, state }: AuditReport): Promise<string[]> {
  const files: string[] = [];
  for (const finding of findings) {
    const name = evidenceName(finding);
    if (name === undefined) continue;
    const file = join(`${path}.evidence`, `${name}.json`);
    await writeJson(file, finding);
    files.push(file);
  }
  await writeJson(path, state);
  return files;
}

/** A finding that repeats gets the same file name, so that regular audits do not fill the disk. */
function evidenceName(finding: Finding): string | undefined {
  switch (finding.kind) {
    case 'forked':
    case 'rewritten':
      return `${finding.kind}-${finding.origin}-${finding.proof.older.root.slice(0, 8)}`;
    case 'lost':
      return `lost-${finding.origin}-${finding.head.root.slice(0, 8)}`;
    case 'invalid':
      return `invalid-${finding.origin}-${finding.node}`;
    default:
      return undefined;
  }
}
