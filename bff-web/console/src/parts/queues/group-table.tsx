import { type GroupState, stateOf } from '@grapevine/shared/health/group-state.ts';
import type { QueueGroup } from '../../api/queues.ts';
import { age, count, orDash, printable } from '../../format.ts';
import { links } from '../../route.ts';
import { Badge } from '../badge.tsx';
import { type Column, DataTable } from '../data-table.tsx';
import { FailingShare } from './failing-share.tsx';

/** Lists groups with their state, their backlog and their workers. */
export function GroupTable({ groups }: { readonly groups: readonly QueueGroup[] }) {
  return (
    <div class="scroll">
      <DataTable caption="Groups" columns={columns} rows={groups} keyOf={({ name }) => name} />
    </div>
  );
}

const columns: readonly Column<QueueGroup>[] = [
  {
    name: 'Group',
    cell: ({ name }) => (
      <a class="stranger" href={links.queue(name)}>
        {printable(name)}
      </a>
    ),
  },
  { name: 'State', cell: (group) => <GroupBadge group={group} /> },
  { name: 'Unsettled', class: 'number', cell: ({ depth }) => count(depth) },
  { name: 'Oldest', class: 'number', cell: ({ oldestAt }) => orDash(oldestAt, age) },
  { name: 'In flight', class: 'number', cell: ({ inFlight }) => orDash(inFlight, count) },
  { name: 'Idle workers', class: 'number', cell: ({ activity }) => orDash(activity?.waitingWorkers, count) },
  { name: 'Done per minute', class: 'number', cell: ({ activity }) => orDash(activity?.doneLastMinute, count) },
  { name: 'Failing', class: 'number', cell: (group) => <FailingShare group={group} /> },
  { name: 'Retrying', class: 'number', cell: ({ retrying }) => count(retrying) },
  {
    name: 'Dead letters',
    class: 'number',
    cell: ({ deadLetters }) => (deadLetters === 0 ? '0' : <strong data-tone="forked">{count(deadLetters)}</strong>),
  },
];

const tones: Readonly<Record<GroupState, string>> = {
  'not delivered': 'forked',
  failing: 'forked',
  'no worker': 'unreachable',
  paused: 'unreachable',
  unknown: 'waiting',
  idle: 'waiting',
  active: 'equal',
};

export function GroupBadge({ group }: { readonly group: QueueGroup }) {
  const state = stateOf(group);
  return <Badge tone={tones[state]} words={state} />;
}
