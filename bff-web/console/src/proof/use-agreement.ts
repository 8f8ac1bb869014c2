import { type Statement, type StatementRequest, statementSchema } from '@grapevine/shared/contracts/cluster/audit.ts';
import { useEffect, useState } from 'preact/hooks';
import type { Cluster } from '../api/cluster.ts';
import { ask } from '../api/graphql.ts';
import { type Agreement, checkAgreement } from './check-agreement.ts';

/** Milliseconds between two checks. Each costs every node a signature. */
const everyMs = 5_000;

/** Checks the nodes' statements while the server reports that they agree. Undefined until there is a result. */
export function useAgreement({ nodes, consistency }: Cluster): Agreement | undefined {
  const [result, setResult] = useState<{ readonly key: string; readonly agreement: Agreement }>();
  const isClaimed = consistency.verdict === 'equal' && nodes.length !== 1;
  const key = isClaimed ? JSON.stringify(nodes.map(({ name, origin }) => ({ name, origin }))) : undefined;
  useEffect(() => {
    setResult(undefined);
    if (key === undefined) return undefined;
    let isWanted = true;
    const check = async (): Promise<void> => {
      if (!isWanted) return;
      if (document.visibilityState === 'visible') {
        const agreement = await checkAgreement(JSON.parse(key), readStatement);
        if (isWanted) setResult({ key, agreement });
      }
      setTimeout(check, everyMs);
    };
    void check();
    return () => {
      isWanted = false;
    };
  }, [key]);
  return result?.key === key ? result?.agreement : undefined;
}

async function readStatement(request: StatementRequest): Promise<Statement> {
  return statementSchema.parse((await ask('statement', request)).nodeStatement);
}
