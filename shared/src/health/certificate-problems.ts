/** Certificates that end soon, or have ended. */
import { z } from 'zod';
import { named } from '../contracts/cluster/agreement-words.ts';
import { certificateWarningMs } from '../contracts/edge/certificate-warning.ts';
import type { Problem } from './problem.ts';

export const hostCertificateFields = 'certificates { host option expiresAt }';

/** GraphQL's `HostCertificate`. */
export const hostCertificateSchema = z.object({ host: z.string(), option: z.string(), expiresAt: z.iso.datetime() });
export type HostCertificate = z.infer<typeof hostCertificateSchema>;

type Certificate = Omit<HostCertificate, 'host'>;

/** `owner` is what sentences call the process or the host that `suspect` names. */
export function expiryProblems(
  owner: string,
  suspect: string,
  certificates: readonly Certificate[],
  nowMs: number,
): Problem[] {
  const ending = certificates.filter((one) => Date.parse(one.expiresAt) - nowMs <= certificateWarningMs(one.option));
  // Several options usually name the same file.
  return Array.from(
    Map.groupBy(ending, ({ expiresAt }) => expiresAt),
    ([expiresAt, all]) => {
      const dueInMs = Date.parse(expiresAt) - nowMs;
      const expiry = dueInMs > 0 ? `expires at ${expiresAt}` : `has expired at ${expiresAt}, so others refuse it`;
      return {
        headline: `A certificate of ${owner} ${dueInMs > 0 ? 'expires soon' : 'has expired'}`,
        sentence: `${owner}: the certificate of ${named(new Set(all.map(({ option }) => option)))} ${expiry}`,
        suspects: [suspect],
        place: { page: 'gateway' },
        runbook: 'docs/reference/runbooks.md#grapevinecertificateexpires',
        rank: dueInMs > 0 ? 'warning' : 'cause',
        dueInMs,
      };
    },
  );
}

export function hostCertificateProblems(certificates: readonly HostCertificate[], nowMs: number): Problem[] {
  return Array.from(Map.groupBy(certificates, ({ host }) => host))
    .flatMap(([host, all]) => expiryProblems(`host ${host}`, host, all, nowMs))
    .map((problem) => ({ ...problem, place: { page: 'overview' } }));
}
