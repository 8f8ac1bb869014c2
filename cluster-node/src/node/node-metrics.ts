import { exposeCounter, samplesBy, scrapedMetrics } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from '@prometheus-io/client';
import type { MessageCounts } from '../network/transport/sealed-transport.ts';
import type { UdpCounts } from '../network/transport/udp-transport.ts';
import type { ClusterNode } from './cluster-node.ts';

const memberStates = ['alive', 'suspect', 'dead', 'left'] as const;

/** Exposes the counts of the replica and its transport as metrics. Values are read at each scrape. */
export function observeNode(
  registry: Registry,
  node: ClusterNode,

  messages: MessageCounts,
  udp: UdpCounts,
): void {
  const { replica, integrity } = node;
  const corruption = integrity.scrubber.counts;
  const forks = integrity.forks.counts;
  const { counter, gauge } = scrapedMetrics(registry);
  const counterBy = (name: string, help: string, label: string, values: Readonly<Record<string, number>>): void =>
    exposeCounter(registry, { name, help, labelNames: [label], samples: () => samplesBy(label, values) });
  gauge('grapevine_messages', 'Messages flushed on this node.', () => node.views.count());
  gauge('grapevine_origins', 'Origins of which this node has entries.', () => replica.flushed.vector.size);
  gauge('grapevine_publish_queue_bytes', 'Bytes of publishes that are waiting for a commit.', () => replica.queueBytes);
  const { schemas } = node;
  gauge('grapevine_schemas', 'Topic patterns with a schema.', () => schemas.all().length);
  counter(
    'grapevine_schema_mismatches_total',
    'Messages that did not match the schema of their topic, published or only checked.',
    () => schemas.mismatches,
  );
  const inState = (state: string): number => replica.members().filter((member) => member.state === state).length;
  for (const state of memberStates) {
    gauge(`grapevine_members_${state}`, `Members that this node sees as ${state}.`, () => inState(state));
  }
  const { membership } = replica;
  const conflicts = (): number => replica.members().filter(({ name }) => membership.rivalOf(name) !== undefined).length;
  gauge('grapevine_name_conflicts', 'Members whose name another running process also uses.', conflicts);
  gauge(
    'grapevine_superseded',
    "1 if a later process has this node's name or origin; this node then accepts no writes.",
    () => (membership.superseded === undefined ? 0 : 1),
  );
  gauge(
    'grapevine_local_health',
    'Recent late gossip rounds, 0 to 8. The more, the longer this node waits before it suspects others.',
    () => membership.health.score,
  );
  const { counts: seen } = membership;
  counter('grapevine_suspicions_total', 'Members that became suspect.', () => seen.suspected);
  counter('grapevine_refutations_total', 'Wrong claims about this node that it refuted.', () => seen.refuted);
  counter('grapevine_members_forgotten_total', 'Members forgotten after a long absence.', () => seen.forgotten);
  gauge('grapevine_catch_up_lacking_messages', 'Messages that the current catch-up still has to fetch.', () => {
    const { entries, of } = node.catchUp() ?? { entries: 0, of: 0 };
    return of - entries;
  });
  const { counts: log, catchUpCounts: caughtUp } = replica;
  counter('grapevine_catch_up_messages_total', 'Messages received by catch-ups.', () => caughtUp.entries);
  counter('grapevine_catch_up_bytes_total', 'Bytes of segments received by catch-ups.', () => caughtUp.bytes);
  counterBy('grapevine_catch_ups_total', 'Catch-ups that ended, by outcome.', 'outcome', caughtUp.outcomes);
  counter('grapevine_commits_total', 'Commits flushed.', () => log.commits);
  counter('grapevine_segments_received_total', 'Segments received from peers.', () => log.segmentsReceived);
  counter('grapevine_segments_known_total', 'Segments received that this node already had.', () => log.segmentsKnown);
  counter(
    'grapevine_segments_withheld_total',
    'Segments not accepted because they lacked bodies that other nodes should have.',
    () => log.segmentsWithheld,
  );
  counter(
    'grapevine_segments_refused_total',
    'Segments rejected because their origin did not write them.',
    () => log.segmentsRefused,
  );
  gauge('grapevine_quarantined_segments', 'Corrupted segments out of service.', () => corruption.quarantined);
  counter('grapevine_segments_damaged_total', 'Segments found corrupted.', () => corruption.found);
  counter('grapevine_segments_mended_total', 'Corrupted segments repaired from peers.', () => corruption.repaired);
  counter(
    'grapevine_segment_copies_refused_total',
    'Invalid copies of corrupted segments received from peers.',
    () => corruption.refused,
  );
  counter(
    'grapevine_view_records_mended_total',
    'Corrupted records of topics and indexes rebuilt from the logs.',
    () => corruption.viewRecords,
  );
  counter('grapevine_tree_nodes_mended_total', 'Corrupted tree nodes recomputed.', () => corruption.treeNodes);
  counter('grapevine_scrubbed_bytes_total', 'Bytes of segments checked by the scrub.', () => corruption.scrubbedBytes);
  counter('grapevine_scrub_passes_total', 'Completed scrubs of all logs.', () => corruption.passes);
  gauge('grapevine_forks', 'Open forks between logs of this node and of others.', () => forks.open);
  counter('grapevine_forks_found_total', 'Forks found.', () => forks.found);
  counterBy('grapevine_comparisons_total', 'Comparisons with a peer, by outcome.', 'outcome', forks.comparisons);
  counterBy('grapevine_datagrams_sent_total', 'Datagrams sent, by message type.', 'type', messages.sent);
  counterBy(
    'grapevine_datagrams_received_total',
    'Datagrams received and decrypted, by message type.',
    'type',
    messages.received,
  );
  counterBy(
    'grapevine_datagrams_dropped_total',
    'Datagrams dropped without a response, by reason.',
    'reason',
    messages.dropped,
  );
  counterBy('grapevine_datagrams_oversized_total', 'Messages too large for a datagram.', 'type', messages.oversized);
  counter('grapevine_udp_sent_bytes_total', 'Bytes of datagrams sent.', () => udp.sentBytes);
  counter('grapevine_udp_received_bytes_total', 'Bytes of datagrams received.', () => udp.receivedBytes);
  counter('grapevine_udp_unsent_total', 'Datagrams not sent because the send queue was full.', () => udp.dropped);
  counterBy('grapevine_udp_errors_total', 'Errors of the gossip socket, by system error code.', 'code', udp.errors);
}
