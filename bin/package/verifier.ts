/** `grapevine/verifier`: checks proofs on the reader's own machine, browsers included. */
// biome-ignore-all lint/performance/noBarrelFile: this is an entry of the package.
export type { Entry } from '../../shared/src/log/entry.ts';
export type { SignedHead } from '../../shared/src/log/head.ts';
export { type AuditOptions, AuditStateError, auditLogs } from '../../shared/src/verifier/audit/audit-logs.ts';
export type { AuditSource } from '../../shared/src/verifier/audit/audit-source.ts';
export type { AuditReport, AuditState, Finding } from '../../shared/src/verifier/audit/report.ts';
export {
  type PipelineMessage,
  type PipelineResult,
  ReceivedMessages,
  SentMessages,
} from '../../shared/src/verifier/pipeline.ts';
export type { Refused } from '../../shared/src/verifier/refused.ts';
export {
  type ProvenFork,
  type ProvenGrowth,
  verifyConsistencyProof,
  verifyForkProof,
} from '../../shared/src/verifier/verify-consistency.ts';
export { type ProvenMessage, verifyMessageProof } from '../../shared/src/verifier/verify-message.ts';
