import type { NodeMessage } from '../../network/wire/messages.ts';
import { type Sent, TestReplica, type TestReplicaOptions } from './replica.fixture.ts';

/** Replicas with a network. Messages to unknown addresses or stopped replicas are lost. */
export class TestNetwork {
  readonly replicas: TestReplica[] = [];
  readonly stopped = new Set<TestReplica>();
  /** Whether the network loses a message. */
  loses: (message: NodeMessage, from: TestReplica, to: TestReplica) => boolean = () => false;
  /** How long a message travels, in milliseconds. */
  delayMs = 0;
  #travelling: { readonly from: TestReplica; readonly sent: Sent; readonly dueMs: number }[] = [];
  /** The delivered messages. */
  readonly delivered: { readonly to: TestReplica; readonly message: NodeMessage; readonly version: number }[] = [];

  async start(options: TestReplicaOptions): Promise<TestReplica> {
    const seeds = this.replicas.slice(0, 1).map(({ self }) => self.udp);
    const replica = await TestReplica.start({ seeds, ...options });
    replica.nowMs = this.replicas[0]?.nowMs ?? replica.nowMs;
    this.replicas.push(replica);
    return replica;
  }

  /** Advances the time of all running replicas in steps of 10 ms. */
  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 10) {
      for (const replica of this.replicas) {
        replica.nowMs += 10;
        if (!this.stopped.has(replica) && replica.replica.wakeAtMs <= replica.nowMs)
          await replica.step({ type: 'wake' });
      }
      await this.deliver();
    }
  }

  /** Delivers messages until none are due. */
  async deliver(): Promise<void> {
    for (let moved = true; moved;) {
      moved = false;
      for (const from of this.replicas) {
        for (const sent of from.sent) this.#travelling.push({ from, sent, dueMs: from.nowMs + this.delayMs });
        from.effects.length = 0;
        const due = this.#travelling.filter((one) => one.from === from && one.dueMs <= from.nowMs);
        this.#travelling = this.#travelling.filter((one) => !due.includes(one));
        for (const { to, message, version } of due.map(({ sent }) => sent)) {
          const receiver = this.replicas.findLast(({ self }) => self.udp.port === to.port);
          if (receiver === undefined || receiver === from || this.stopped.has(receiver)) continue;
          moved = true;
          if (this.loses(message, from, receiver)) continue;
          const { lowest, highest } = receiver.self.versions;
          this.delivered.push({ to: receiver, message, version });
          const sender = from.signer.origin;
          const isUnderstood = version >= lowest && version <= highest;
          await receiver.step(
            isUnderstood ? { type: 'message', sender, message } : { type: 'foreign-version', sender, version },
          );
        }
      }
    }
  }
}

/** Starts a cluster whose replicas know each other. */
export async function cluster(count: number): Promise<{ network: TestNetwork; replicas: readonly TestReplica[] }> {
  const network = new TestNetwork();
  for (let index = 1; index <= count; index++) await network.start({ index });
  await network.pass(2_000);
  return { network, replicas: network.replicas };
}
