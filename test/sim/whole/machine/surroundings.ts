import { nodeHeadVerifier } from '@grapevine/cluster-node/network/crypto/ed25519.ts';
import { fixedKey } from '@grapevine/shared/identity/identity-keys.fixture.ts';
import { type HeadVerifier, headBytes } from '@grapevine/shared/log/head.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Invariants } from '../model/invariants.ts';
import type { Owner } from '../model/job-ids.ts';
import { Story } from '../story.ts';
import { ArchiveServer } from './archive-server.ts';
import { Connections } from './connections.ts';
import { Datagrams } from './datagrams.ts';
import { Links } from './links.ts';
import { Time } from './time.ts';

/** With these, nodes and BFFs sign their requests to nodes. */
export const identityKeys = fixedKey(new Uint8Array(32).fill(7));

/** What all machines of a simulation share. */
export class Surroundings {
  readonly time = new Time();
  readonly story = new Story(this.time);
  readonly invariants = new Invariants(this.story);
  readonly random: SeededRandom;
  readonly links: Links;
  readonly datagrams: Datagrams;
  readonly connections: Connections;
  readonly archive: ArchiveServer;
  /** Whether nodes get `FaultyPorts`, which cost CPU time. */
  watchesPorts = false;
  /** Called with the name of a node that begins to store a publish with idempotency keys. */
  readonly publishWatchers = new Set<(node: string) => void>();
  /** Called with each job that an owner gives to a worker. */
  readonly leaseWatchers = new Set<(group: string, receipt: string, owner: Owner) => void>();

  readonly #verified = new Map<string, boolean>();

  /** Checks each signature once for all nodes, which saves a twentieth of a run. */
  readonly verify: HeadVerifier['verify'] = (head) => {
    if (this.#verified.size > 500) this.#verified.clear();
    const name = Buffer.concat([headBytes(head), head.publicKey, head.signature]).toString('latin1');
    return this.#verified.getOrInsertComputed(name, () => nodeHeadVerifier.verify(head));
  };

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
    this.links = new Links(this.random);
    this.datagrams = new Datagrams(this.time, this.links, this.story.trace);
    this.connections = new Connections(this.time, this.links, this.story.trace);
    this.archive = new ArchiveServer(this.random);
  }
}
