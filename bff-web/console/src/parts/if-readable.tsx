import type { ComponentChildren } from 'preact';
import { useContext } from 'preact/hooks';
import { Scopes, useMay } from '../api/permissions.ts';
import { Untrusted } from './untrusted.tsx';

interface IfReadableProps {
  readonly topic: string;
  readonly children: ComponentChildren;
}

/** Names the missing scope instead of showing a topic that the operator may not read, which would look empty. */
export function IfReadable({ topic, children }: IfReadableProps) {
  const may = useMay();
  const areScopesKnown = useContext(Scopes).length > 0;
  if (!areScopesKnown || may('messages:read', topic)) return <>{children}</>;
  return (
    <p class="note">
      This needs the scope <Untrusted text={`messages:read:${topic}`} />.
    </p>
  );
}
