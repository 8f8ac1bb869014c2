/** Connects the audit, which does no I/O itself, to the platform's randomness and timers. Also runs in browsers. */
import type { AuditSource } from '../verifier/audit/audit-source.ts';
import type { AuditReport } from '../verifier/audit/report.ts';
import { type AuditOptions, runAudit } from '../verifier/audit/run-audit.ts';
import { randomNonce } from './nonce.ts';

/**
 * Audits the cluster behind `source`. Trusts only `options`, and the keys that the audit finds if `options` name no
 * keys. Waits about 3 s for nodes that lag. A node that fails is a finding; throws if not even the list of nodes can be
 * read, and throws `AuditStateError`.
 *
 * @example
 * const report = await auditLogs(grapevine.audit, { state: lastReport?.state, nowMs: Date.now() });
 * show(report.verdict, report.findings);
 */
export function auditLogs(source: AuditSource, options: AuditOptions): Promise<AuditReport> {
  const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
  return runAudit(source, options, { nonce: randomNonce, pause });
}
