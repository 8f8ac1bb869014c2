import type { ApiError } from '../../api/graphql.ts';
import { printable } from '../../format.ts';
import { Problem } from '../problem.tsx';

/** Like `Problem`, for reads that a node of an earlier release lacks. During an upgrade, that is no error. */
export function Unavailable({ problem }: { readonly problem: ApiError | undefined }) {
  if (problem?.code === 'NOT_FOUND') return <p class="note">{printable(problem.message)}</p>;
  return <Problem problem={problem} />;
}
