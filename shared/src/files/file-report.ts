/**
 * What a process tells others about its files. The report quotes nothing from the files, because readers need no
 * credentials.
 */
import { z } from 'zod';

const rejectedFileSchema = z.object({
  /** Several paths if the files only work together, like a certificate and its key. */
  path: z.string(),
  /** `missing`, `empty`, `unreadable`, `invalid` or `meant for another host`. */
  flaw: z.string(),
});
export type RejectedFile = z.infer<typeof rejectedFileSchema>;

const sharedOptionSchema = z.object({
  option: z.string(),
  /** The file that the option names. For a setting, it is the configuration file. */
  path: z.string(),
  /**
   * A key file has one fingerprint per passphrase, and the passphrase that seals comes first. Anything else has only
   * one fingerprint.
   */
  fingerprints: z.array(z.string()),
  /** The time since the file has changed, by the clock of its own host. */
  ageMs: z.number(),
});
/** A file or a setting that must be equal on all hosts. */
export type SharedOption = z.infer<typeof sharedOptionSchema>;

export const fileReportSchema = z.object({
  /** A random text, by which a process recognizes itself among the processes that it asks. */
  processId: z.string(),
  rejected: z.array(rejectedFileSchema),
  files: z.array(sharedOptionSchema),
  settings: z.array(sharedOptionSchema),
  /** The certificates that the process shows to its peers and clients. Processes of 0.7.0 report no certificates. */
  certificates: z.array(z.object({ option: z.string(), expiresAt: z.iso.datetime() })).optional(),
});
export type FileReport = z.infer<typeof fileReportSchema>;
