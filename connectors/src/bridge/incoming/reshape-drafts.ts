import type { Evaluate } from '../../expressions/evaluator-pool.ts';
import { headersOfText } from '../../expressions/reshape-job.ts';
import type { Draft } from './incoming-drafts.ts';

/**
 * Applies the expressions of an incoming route. A message for which an expression fails keeps its body and gets a
 * defect, so that it becomes a dead letter. Throws like `evaluate`.
 */
export async function reshapeDrafts(
  drafts: readonly Draft[],
  evaluate: Evaluate,
  signal: AbortSignal,
): Promise<Draft[]> {
  const reshaped: Draft[] = [];
  for (const draft of drafts) {
    const next = draft.defect === undefined ? await reshapeDraft(draft, evaluate, signal) : draft;
    if (next !== undefined) reshaped.push(next);
  }
  return reshaped;
}

async function reshapeDraft(draft: Draft, evaluate: Evaluate, signal: AbortSignal): Promise<Draft | undefined> {
  const { publication, origin, storedMs } = draft;
  const { body, topic, key, headers = {} } = publication;
  const input = { text: body, topic, key, headers, author: undefined, timeMs: storedMs, seed: origin };
  const verdict = await evaluate(input, signal);
  if (verdict.kind === 'failed') return { ...draft, defect: verdict.reason };
  if (verdict.kind !== 'reshaped') return verdict.kind === 'unchanged' ? draft : undefined;
  const { text, contentType } = verdict.body;
  const copy = { ...publication, body: text, contentType, headers: headersOfText(headers) };
  return { ...draft, publication: copy, original: publication };
}
