import { bodyBytes, type Convergence, type Spread } from './convergence.ts';
import { plot, type Series } from './plot.ts';

const colours = ['#2a78c2', '#c2542a', '#4a9a3a'] as const;

/** `cluster-node/docs/convergence.md`. */
export function reportPage(measured: readonly Convergence[]): string {
  return `# How fast a cluster agrees

Measured by \`npm run sim -- --nodes ${measured.at(-1)?.nodes ?? 0} --report\`: whole clusters in one process, with the nodes' own gossip, on a simulated
network without losses and with a latency of 0.2 to 1 ms. A round is one gossip interval (200 ms). Bytes include every datagram
that a node sent in that time. The numbers are the same on every machine.
The [glossary](glossary.md) explains the terms.

![Rounds and bytes against the number of nodes](convergence.svg)

| nodes | log2 | one message: rounds | bytes/node | one from each: rounds | bytes/node/message | membership: rounds | bytes/node |
| ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |
${measured.map(row).join('\n')}

- **One message**: from a publish of ${bodyBytes} bytes at one node until all nodes have it on disk; each write takes 0.3 to 3.3 ms. Up
  to 16 nodes, the origin sends it to all others. In larger clusters each node nudges ln(n) + 2 others, which pull and nudge in turn.
  The number of such steps grows with the logarithm of the cluster's size. Nodes that no nudge reached
  get the message in the next rounds.
- **One from each**: from one publish at every node at once until all nodes have all messages. The cost per message hardly changes, but there are
  as many messages as nodes, and each node pulls from one peer at a time, so the time grows faster than the logarithm. With more than about forty
  origins a vector does not fit into one datagram: requests contain its parts in turn, and only nudges report all news immediately.
- **Membership**: from starting all nodes at once, each with three seeds, until every node knows every other. A starting node asks every member it learns of, because
  it must know that its own log is complete before it writes. It asks 16 at a time, so both the time and
  the bytes per node grow with the number of nodes, by about 1 KB each. The remaining ones are found
  in the following rounds, when members compare their lists.
`;
}

/** `cluster-node/docs/convergence.svg`. */
export function reportPlot(measured: readonly Convergence[]): string {
  const sizes = measured.map(({ nodes }) => nodes);
  const messages = { name: 'one message', colour: colours[0], of: (row: Convergence) => row.oneMessage };
  const each = { name: 'one from each', colour: colours[1], of: (row: Convergence) => row.oneFromEach };
  const members = { name: 'membership', colour: colours[2], of: (row: Convergence) => row.members };
  const seriesOf = (
    { name, colour, of }: { name: string; colour: string; of: (row: Convergence) => Spread },
    y: (spread: Spread) => number,
  ): Series => ({
    name,
    colour,
    points: measured.map((row) => ({ x: row.nodes, y: y(of(row)) })),
  });
  const all = [messages, each, members];
  return plot(
    [
      {
        title: 'rounds until all agree',
        series: all.map((one) => seriesOf(one, ({ rounds }) => Math.max(0.01, rounds))),
        ticks: [0.01, 0.1, 1, 10, 100, 1_000],
        isLogarithmic: true,
      },
      {
        title: 'bytes per node until then',
        series: all.map((one) => seriesOf(one, ({ bytesPerNode }) => bytesPerNode)),
        ticks: [100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000],
        isLogarithmic: true,
      },
    ],
    sizes,
  );
}

function row({ nodes, members, oneMessage, oneFromEach }: Convergence): string {
  const cells = [
    nodes.toLocaleString('en-US'),
    Math.log2(nodes).toFixed(1),
    oneMessage.rounds.toFixed(2),
    oneMessage.bytesPerNode.toLocaleString('en-US'),
    oneFromEach.rounds.toFixed(2),
    Math.round(oneFromEach.bytesPerNode / nodes).toLocaleString('en-US'),
    members.rounds.toFixed(2),
    members.bytesPerNode.toLocaleString('en-US'),
  ];
  return `| ${cells.join(' | ')} |`;
}
