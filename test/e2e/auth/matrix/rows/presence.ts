/** Signals and presence: docs/messaging/subscriptions.md. */
import { allowedIf } from '../rights.ts';
import type { Row, Scene, Stage } from '../row.ts';

const prepare = ({ name }: Stage): Scene => ({ values: { topic: name, body: 'typing', session: 'tab', wait: 0 } });

export const presenceRows: readonly Row[] = [
  {
    name: 'send a signal',
    operations: ['relay'],
    entries: { GraphQL: 'signal', REST: 'signal', RPC: 'Presence/SendSignal', library: 'signal' },
    expected: (may, topic) => allowedIf(may.publish(topic)),
    prepare,
  },
  {
    name: 'be present',
    operations: ['relay'],
    entries: { GraphQL: 'join', REST: 'join, leave', RPC: 'Presence/Join' },
    expected: (may, topic) => allowedIf(may.publish(topic)),
    prepare,
  },
  {
    name: 'follow signals',
    operations: ['followRelay'],
    entries: { GraphQL: 'signals', REST: 'waitForSignals', RPC: 'Presence/WatchSignals', library: 'signals' },
    expected: (may, topic) => allowedIf(may.read(topic)),
    charges: ['subscription'],
    prepare,
  },
  {
    name: 'follow who is present',
    operations: ['followRelay'],
    entries: { GraphQL: 'presenceChanged', RPC: 'Presence/WatchMembers', library: 'presence' },
    expected: (may, topic) => allowedIf(may.read(topic)),
    charges: ['subscription'],
    prepare,
  },
  {
    name: 'read who is present',
    operations: ['followRelay'],
    entries: { REST: 'readPresence' },
    expected: (may, topic) => allowedIf(may.read(topic)),
    prepare,
  },
];
