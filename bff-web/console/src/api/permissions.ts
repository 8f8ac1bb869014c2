import { type GrantedScope, isGrantedScope, isTopicScope, type Scope } from '@grapevine/shared/contracts/scopes.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { createContext } from 'preact';
import { useContext, useMemo } from 'preact/hooks';
import { useQuery } from './use-query.ts';

/** The scopes of the operator's token; none until they are known. */
export const Scopes = createContext<readonly GrantedScope[]>([]);

/** Reads the scopes of the operator's token. */
export function useOwnScopes(): readonly GrantedScope[] {
  const { data } = useQuery('scopes', {});
  return useMemo(() => data?.cluster.callerScopes.filter(isGrantedScope) ?? [], [data]);
}

/** Whether the operator has a scope for the topic or group `name`. Without `name`, any topic or group is enough. */
export type May = (scope: Scope, name?: string) => boolean;

/** Pages use this hook to hide the actions that the server would refuse. */
export function useMay(): May {
  const scopes = useContext(Scopes);
  return (scope, name) => {
    if (!isTopicScope(scope)) return scopes.includes(scope);
    const access = topicAccess({ scopes }, scope);
    return name === undefined ? access.ranges.length > 0 : access.allows(name);
  };
}
