import { messageProofSchema } from '@grapevine/shared/contracts/cluster/proof.ts';
import { safeParse } from '@grapevine/shared/contracts/input/safe-parse.ts';
import type { Refused } from '@grapevine/shared/verifier/refused.ts';
import type { ProvenMessage } from '@grapevine/shared/verifier/verify-message.ts';
import { count, printable } from '../format.ts';
import { ShortHash } from '../parts/short-hash.tsx';
import { proofSteps } from './proof-steps.ts';
import { ProofTree } from './proof-tree.tsx';

interface ProofViewProps {
  /** The proof as the server sent it. */
  readonly document: unknown;
  readonly outcome: ProvenMessage | Refused;
}

/** Shows the result of the verification, with the proof. */
export function ProofView({ document, outcome }: ProofViewProps) {
  const { data: proof } = safeParse(messageProofSchema, document);
  const { tone, verdict, words } = textFor(outcome);
  return (
    <>
      <p class="outcome" data-tone={tone} role="status">
        <b>{verdict}</b> {words}
      </p>
      {proof !== undefined && (
        <div class="proof-columns">
          <ProofTree
            steps={proofSteps(proof.id, proof.seq, proof.treeSize, proof.path)}
            leaf={proof.id}
            root={proof.head.root}
            seq={proof.seq}
            size={proof.treeSize}
            valid={outcome.valid}
          />
          <div class="stack">
            <dl class="facts">
              <div>
                <dt>Leaf: the message’s id</dt>
                <dd>
                  <ShortHash hash={proof.id} what="leaf" digits={20} />
                </dd>
              </div>
              <div>
                <dt>Root of {count(proof.treeSize)} entries, signed</dt>
                <dd>
                  <ShortHash hash={proof.head.root} what="root" digits={20} />
                </dd>
              </div>
              <div>
                <dt>Signature of the origin</dt>
                <dd>
                  <ShortHash hash={proof.head.signature} what="signature" digits={20} />
                </dd>
              </div>
              <div>
                <dt>Public key</dt>
                <dd>
                  <ShortHash hash={proof.head.publicKey} what="public key" digits={20} />
                </dd>
              </div>
            </dl>
            <p class="note">
              Filled hashes were computed in this browser; the others are part of the proof. Taken on trust: that what
              signed is a node of your cluster, and that auditors see the same log.{' '}
              <code>grapevine verify --state</code> checks that.
            </p>
          </div>
        </div>
      )}
    </>
  );
}

function textFor(outcome: ProvenMessage | Refused): { tone: string; verdict: string; words: string } {
  if (!outcome.valid)
    return {
      tone: 'forked',
      verdict: 'Not proven',
      words: `at the step “${outcome.step}”: ${printable(outcome.reason)}`,
    };
  const { seq, origin, content, erasure, checked } = outcome;
  const place = `entry ${count(seq)} of origin ${origin.slice(0, 12)}…`;
  if (erasure !== undefined) {
    const words = `in this browser: it was ${place}, and was erased on request of ${printable(erasure.author)}, as origin ${erasure.origin.slice(0, 12)}… has signed.`;
    return { tone: 'equal', verdict: 'Proven', words };
  }
  if (checked.includes('message')) {
    return {
      tone: 'equal',
      verdict: 'Proven',
      words: `in this browser: it is ${place}, and every field above is as that origin signed it.`,
    };
  }
  const words =
    content === 'shown'
      ? `by the server, although the proof of ${place} contains it.`
      : `for ${place}, and no erasure is proven. The message may have expired, or the server withholds it.`;
  return { tone: 'waiting', verdict: 'Content not shown', words };
}
