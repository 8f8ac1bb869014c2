/**
 * Connects `AgreementProver`, which does no I/O itself, to the GraphQL API of bff-web and to the platform's clocks.
 * Also runs in browsers.
 */
import type { ProofRequest } from '../contracts/cluster/audit.ts';
import { AgreementProver } from '../verifier/agreement/agreement-prover.ts';
import type { AgreementSource } from '../verifier/agreement/agreement-source.ts';
import { randomNonce } from './nonce.ts';

/** Returns the `data` of a GraphQL document, and rejects if the result has errors. */
export type SendDocument = (document: string, variables: object) => Promise<Readonly<Record<string, unknown>>>;

/** Proofs in one GraphQL document. Each proof is a root field with an alias, and bff-web allows 30 by default. */
const proofsPerDocument = 16;

/** Returns a prover that measures time with `elapsedMs`. */
export function graphqlProver(send: SendDocument): AgreementProver {
  return new AgreementProver(sourceOf(send), { nonce: randomNonce, nowMs: elapsedMs });
}

let last = { elapsedMs: 0, monotonicMs: performance.now(), wallMs: Date.now() };

/**
 * The monotonic clock can stop while the machine sleeps, and the wall clock can go back. So each step is taken from the
 * clock that has advanced more.
 */
export function elapsedMs(): number {
  const monotonicMs = performance.now();
  const wallMs = Date.now();
  const stepMs = monotonicMs - last.monotonicMs;
  const wallStepMs = wallMs - last.wallMs;
  // The wall clock's step is used only if it is over 100 ms larger. Smaller differences come from rounding, and always
  // taking the larger step would add them up.
  last = { elapsedMs: last.elapsedMs + (wallStepMs > stepMs + 100 ? wallStepMs : stepMs), monotonicMs, wallMs };
  return last.elapsedMs;
}

function sourceOf(send: SendDocument): AgreementSource {
  return {
    async statement(request, withHeads) {
      const document = `query Statement($node: String!, $nonce: String!) { nodeStatement(node: $node, nonce: $nonce) {
        node origin root publicKey signature members { name origin } ${withHeads ? 'heads { origin size root }' : ''}
      } }`;
      return (await send(document, request))['nodeStatement'];
    },
    async proofs(requests) {
      const parts = Array.from({ length: Math.ceil(requests.length / proofsPerDocument) }, (_, i) =>
        readProofs(send, requests.slice(i * proofsPerDocument, (i + 1) * proofsPerDocument)),
      );
      return (await Promise.all(parts)).flat();
    },
    async reportedHeads() {
      const { cluster } = await send(
        'query ReportedHeads { cluster { nodes { name heads { origin size root } } } }',
        {},
      );
      return (cluster as { readonly nodes: unknown }).nodes;
    },
  };
}

/** The values are variables, so that bff-web compiles only one document per number of proofs. */
async function readProofs(send: SendDocument, requests: readonly ProofRequest[]): Promise<unknown[]> {
  const declared = requests.map((_, i) => `$node${i}: String!, $origin${i}: ID!, $from${i}: Float!, $to${i}: Float!`);
  const fields = requests.map(
    (_, i) =>
      `proof${i}: consistencyProof(node: $node${i}, origin: $origin${i}, from: $from${i}, to: $to${i}) { root path }`,
  );
  const values = requests.flatMap((request, i) => Object.entries(request).map(([name, value]) => [name + i, value]));
  const data = await send(`query Proofs(${declared.join(', ')}) { ${fields.join(' ')} }`, Object.fromEntries(values));
  return requests.map((_, i) => data[`proof${i}`]);
}
