/** The state of an auditor, and the folder of evidence beside it. */
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { AuditReport, Finding } from '@grapevine/shared/verifier/audit/report.ts';
import { CommandError } from '../../command-error.ts';
import { writePrivateFile } from '../../files/private-file.ts';
import { readIfExists } from '../../files/read-if-exists.ts';

/** Returns the JSON in the file; undefined before the first audit. A damaged file is an error, because a new start would forget history. */
export async function readState(path: string): Promise<unknown> {
  try {
    const text = await readIfExists(path);
    return text === undefined ? undefined : JSON.parse(text);
  } catch (error) {
    throw new CommandError(`cannot read ${path}: ${(error as Error).message}.`);
  }
}

/** Writes a file for each finding that fails the audit, and then the state. Returns the paths of the findings. */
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

/** A finding that repeats keeps its name, so that regular audits do not fill the disk. */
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

async function writeJson(path: string, value: object): Promise<void> {
  try {
    await mkdir(dirname(path), { recursive: true });
    await writePrivateFile(path, `${JSON.stringify(value, undefined, 2)}\n`);
  } catch (error) {
    throw new CommandError(`cannot write ${path}: ${(error as Error).message}.`);
  }
}
