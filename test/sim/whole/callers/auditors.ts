import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import * as calls from '@grapevine/bff-core/cluster-client/operators/audit-calls.ts';
import type { AuditSource } from '@grapevine/shared/verifier/audit/audit-source.ts';
import type { AuditState, Finding } from '@grapevine/shared/verifier/audit/report.ts';
import { runAudit } from '@grapevine/shared/verifier/audit/run-audit.ts';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { topics } from '../setting.ts';
import { service } from '../world.ts';
import type { StartActivity } from './activity.ts';
import { publish, recentIn } from './publish.ts';

/** Every proof verifies, and audits accuse no cluster that has lost nothing. */
export const auditors: StartActivity = (world, ledger) => {
  const { story, time, random, excuses, operator } = world;
  const source: AuditSource = {
    nodes: () => calls.auditNodes(operator, service),
    statement: (node, nonce) => calls.statementOf(operator, service, { node, nonce }),
    heads: (node, after) => calls.headsPage(operator, service, { node, after }),
    proof: (node, origin, from, to) => calls.prefixProof(operator, service, { node, origin, from, to }),
  };
  const ports = { nonce: () => random.bytes(16).toHex(), pause: (ms: number) => time.sleep(ms) };
  const isAccusation = ({ kind }: Finding): boolean =>
    ['forked', 'rewritten', 'invalid'].includes(kind) || (kind === 'lost' && !excuses.had('lost disk'));
  let state: AuditState | undefined;
  const audit = async (): Promise<void> => {
    const report = await world.call('audit', () => runAudit(source, { state, nowMs: time.nowMs }, ports));
    if (report === 'failed') return;
    state = report.state;
    const found = report.findings.find(isAccusation);
    story.expect(found === undefined, 'an audit accuses no honest node', JSON.stringify(found));
  };

  const prove = async (): Promise<void> => {
    await publish(world, [ledger.add(topics.kept[0])]);
    const { body = '', acknowledged } = recentIn(world, ledger, topics.kept[0], 100) ?? {};
    if (acknowledged === undefined) return;
    const { id, token } = acknowledged;
    const proof = await world.call(`prove ${body}`, (bff: ClusterClient) => bff.proof(service, id, token));
    if (typeof proof !== 'object') return;
    const checked = verifyMessageProof(proof, { id });
    story.expect(checked.valid, 'proofs verify', `that of ${body} does not`, body);
  };

  return {
    run: () => Promise.all([world.repeat(4_000, audit), world.repeat(1_000, prove)]),
    async check() {
      await audit();
      const [node, peer] = world.nodes.map(({ name }) => name);
      if (node === undefined || peer === undefined) return;
      const { verdict } = await operator.callAt(service, node, 'compare', { peer });
      story.expect(verdict !== 'forked', 'an audit accuses no honest node', `${node} and ${peer} are forked`);
    },
  };
};
