/** The kinds of callers. Every scene has a topic and a group with a name of its own, such as `acme:17`. */

/** The scopes of each kind, in which `NAME` is the name of the scene. */
const scopesByKind = {
  stranger: 'orders:read',
  reader: 'messages:read:acme:*',
  'end user': 'messages:read:acme:* messages:post:acme:*',
  'end user who only posts': 'messages:post:NAME',
  'end user of another topic': 'messages:read:acme messages:post:acme messages:share',
  'service of another topic': 'messages:read:acme messages:write:acme messages:erase:acme queues:work:acme',
  writer: 'messages:write:NAME',
  moderator: 'messages:erase:acme:*',
  worker: 'queues:work:NAME messages:read:NAME',
  'worker that reads nothing': 'queues:work',
  'worker of dead letters': 'queues:work:NAME* messages:read:acme:*',
  'worker that also writes': 'queues:work:acme:* messages:read:acme:* messages:write:acme:*',
  exporter: 'messages:read:*',
  monitor: 'cluster:read',
  inspector: 'cluster:read cluster:inspect messages:read:acme:*',
  'inspector that reads nothing': 'cluster:inspect',
  auditor: 'cluster:audit',
  revoker: 'cluster:revoke',
  administrator: 'cluster:admin',
  operator: 'messages:read messages:write messages:erase queues:work cluster:read cluster:admin',
};

export type CallerKind = keyof typeof scopesByKind;
export const callerKinds = Object.keys(scopesByKind) as readonly CallerKind[];

/** Every caller that may read some topic may read this one. A message in it shows that a stream has no more. */
export const lobby = 'lobby';

export function scopesOf(kind: CallerKind, name: string): readonly string[] {
  const scopes = scopesByKind[kind].replaceAll('NAME', name);
  return (scopes.includes('messages:read:acme') ? `${scopes} messages:read:${lobby}` : scopes).split(' ');
}
