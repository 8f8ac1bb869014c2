/** `grapevine/verifier`: checks proofs on the reader's own machine, browsers included. */
// biome-ignore-all lint/performance/noBarrelFile: this is an entry of the package.

export { auditLogs } from '../../shared/src/audit/audit-logs.ts';
export type { Entry } from '../../shared/src/log/entry.ts';
export type { SignedHead } from '../../shared/src/log/head.ts';
export type { AuditSource } from '../../shared/src/verifier/audit/audit-source.ts';
export { AuditStateError } from '../../shared/src/verifier/audit/audit-state.ts';
export type { AuditReport, AuditState, Finding, PinnedKey } from '../../shared/src/verifier/audit/report.ts';
export type { AuditOptions } from '../../shared/src/verifier/audit/run-audit.ts';
export {
  type PipelineMessage,
  type PipelineResult,
  ReceivedMessages,
  SentMessages,
} from '../../shared/src/verifier/pipeline.ts';
export type { Refused } from '../../shared/src/verifier/refused.ts';
export type { ShownMessage } from '../../shared/src/verifier/shown-message.ts';
export {
  type ProvenFork,
  type ProvenGrowth,
  verifyConsistencyProof,
  verifyForkProof,
} from '../../shared/src/verifier/verify-consistency.ts';
export { type Expectations, type ProvenMessage, verifyMessageProof } from '../../shared/src/verifier/verify-message.ts';
