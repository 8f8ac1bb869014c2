/** Seals and opens what a worker says about a job: progress, the result, and why an attempt failed. */

import { maxReasonLength, maxStackLength } from '../queues/job-limits.ts';
import type { JobStatusData } from '../queues/job-status.ts';
import type { JobSealer } from '../sealing.ts';
import type { Key, Keyring } from './keyring.ts';
import { type Binding, capacityIn, fromUtf8, keyIdOf, open, seal, utf8 } from './sealed-text.ts';

export function jobSealer(key: Key, group: string): JobSealer {
  return {
    progress: (json) => seal(key, `progress ${group}`, utf8(json)),
    async settlement(settlement) {
      const { result, reason, stack } = settlement;
      if (result !== undefined) return { ...settlement, result: await seal(key, `result ${group}`, utf8(result)) };
      if (reason === undefined) return settlement;
      return {
        ...settlement,
        reason: await sealStart(key, `reason ${group}`, reason, maxReasonLength),
        stack: stack && (await sealStart(key, `stack ${group}`, stack, maxStackLength)),
      };
    },
  };
}

/** Seals as much of a text as fits into this many characters. */
function sealStart(key: Key, binding: Binding, text: string, characters: number): Promise<string> {
  // `encodeInto` writes only whole characters.
  const start = new Uint8Array(capacityIn(characters, key));
  const { written } = new TextEncoder().encodeInto(text, start);
  return seal(key, binding, start.subarray(0, written));
}

/** With `mustBeSealed`, a result or progress in plain text is left out like a value that cannot be opened. */
export async function openStatus(
  keyring: Keyring,
  group: string,
  status: JobStatusData,
  mustBeSealed: boolean,
): Promise<JobStatusData> {
  const opened = { ...status, reason: status.reason && (await openReason(keyring, group, status.reason)) };
  for (const part of ['progress', 'result'] as const) {
    const text = status[part];
    if (!text || !(mustBeSealed || keyIdOf(text))) continue;
    try {
      opened[part] = fromUtf8(await open(keyring, [`${part} ${group}`], text));
      // Nodes check that results are JSON, but cannot check a sealed result.
      JSON.parse(opened[part]);
    } catch (error) {
      opened[part] = null;
      opened.reason = `Its ${part} cannot be decrypted. ${(error as Error).message}`;
    }
  }
  return opened;
}

/** Nodes also write reasons, for example when a lease has ended. These reasons are plain text. */
export async function openReason(keyring: Keyring, group: string, reason: string): Promise<string> {
  if (keyIdOf(reason) === undefined) return reason;
  return open(keyring, [`reason ${group}`], reason).then(
    fromUtf8,
    (error: Error) => `The reason cannot be decrypted. ${error.message}`,
  );
}
