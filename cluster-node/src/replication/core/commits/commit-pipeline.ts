import type { OriginSize } from '../../../network/wire/messages.ts';
import type { CheckedSegment } from '../../../store/log-store.ts';
import type { PlacedPublish, Writer } from './writer.ts';

/**
 * Maximum number of commits in progress: one commit is flushed while the next is written. More commits would only split
 * groups that could share an fsync.
 */
const maxInFlight = 2;
/**
 * While a commit is in progress, the next commit waits for at least this many bytes. A write costs as much CPU time as
 * some 10 KB of messages.
 */
const worthwhileBytes = 16 * 1024;
/** Maximum size of a commit. It limits how long a small publish waits behind a large publish. */
const maxCommitBytes = 4 * 1024 * 1024;

interface PendingCommit {
  readonly commitId: number;
  readonly segments: readonly CheckedSegment[];
  readonly placed: readonly PlacedPublish[];
  /** The bytes of the segments from peers. */
  readonly foreignBytes: number;
  /** For each log, its size after its first segment in this commit. */
  readonly firstSizes: ReadonlyMap<string, number>;
}

/** Combines segments from peers and from this node's writer into commits, and keeps their order. */
export class CommitPipeline {
  readonly #writer: Writer;
  #staged: CheckedSegment[] = [];
  #stagedBytes = 0;
  #inFlight: PendingCommit[] = [];
  #nextCommitId = 1;
  /** From a failure until `resume`: the commits that were dropped and have no result yet. */
  #dropped: Set<number> | undefined;

  constructor(writer: Writer) {
    this.#writer = writer;
  }

  /** Adds verified segments from peers to the next commit. */
  stage(segments: readonly CheckedSegment[]): void {
    this.#staged.push(...segments);
    this.#stagedBytes += bytesOf(segments);
  }

  /** Drops segments of `origin` that are not part of a commit yet. */
  drop(origin: string): void {
    this.#staged = this.#staged.filter(({ segment }) => segment.origin !== origin);
    this.#stagedBytes = bytesOf(this.#staged);
  }

  /** Whether segments from peers are not flushed yet. A pull request would ask for them again. */
  get receiving(): boolean {
    return this.foreignBytes > 0;
  }

  /** Bytes of segments from peers that are not part of a commit yet. */
  get stagedBytes(): number {
    return this.#stagedBytes;
  }

  /** Bytes of segments from peers that are not flushed yet. */
  get foreignBytes(): number {
    return this.#inFlight.reduce((sum, { foreignBytes }) => sum + foreignBytes, this.#stagedBytes);
  }

  /** The ticket of the oldest publish that is in a commit or waits for one. */
  get oldestTicket(): number | undefined {
    return this.#inFlight.find(({ placed }) => placed.length > 0)?.placed[0]?.ticket ?? this.#writer.oldestTicket;
  }

  get idle(): boolean {
    return this.#staged.length === 0 && this.#inFlight.length === 0;
  }

  /**
   * Returns the next commit. Returns undefined if there is nothing to commit, enough commits are in progress, or a
   * commit has failed. Segments of this node's own log are included only if it `mayWrite`.
   */
  next(wallMs: number, mayWrite: boolean): { commitId: number; segments: readonly CheckedSegment[] } | undefined {
    if (this.isHalted || this.#inFlight.length >= maxInFlight || this.#mayGrow()) return undefined;
    if (this.#staged.length === 0 && this.#writer.queueBytes === 0) return undefined;
    const foreign = this.#takeStaged();
    const { segments: own, placed } = mayWrite ? this.#writer.write(wallMs, maxCommitBytes) : nothingWritten;
    const segments = [...foreign, ...own];
    if (segments.length === 0) return undefined;
    const firstSizes = new Map(segments.toReversed().map(({ segment }) => [segment.origin, segment.head.size]));
    const commit = { commitId: this.#nextCommitId++, segments, placed, foreignBytes: bytesOf(foreign), firstSizes };
    this.#inFlight.push(commit);
    return commit;
  }

  /** Removes and returns the oldest commit, which has been flushed. */
  committed(commitId: number): PendingCommit {
    const [first, ...rest] = this.#inFlight;
    if (first?.commitId !== commitId)
      throw new RangeError(`Expected the outcome of commit ${first?.commitId}, found ${commitId}.`);
    this.#inFlight = rest;
    return first;
  }

  /**
   * Drops all commits after a commit has failed, because later commits build on the failed commit. Returns the tickets
   * of the lost publishes, none of which has been acknowledged. No commits follow until `resume`, because a dropped
   * commit can still succeed.
   */
  failed(): number[] {
    const placed = this.#inFlight.flatMap(({ placed }) => placed);
    const lost = [...placed.map(({ ticket }) => ticket), ...this.#writer.drain()];
    this.#dropped = new Set(this.#inFlight.map(({ commitId }) => commitId));
    this.#inFlight = [];
    return lost;
  }

  /** Records that a commit has a result, in case it was dropped. */
  ended(commitId: number): void {
    this.#dropped?.delete(commitId);
  }

  /** True from `failed` until `resume`. */
  get isHalted(): boolean {
    return this.#dropped !== undefined;
  }

  /** Whether the pipeline is halted, and all dropped commits have ended. */
  get mayResume(): boolean {
    return this.#dropped?.size === 0;
  }

  /** Allows commits again. Drops the staged segments, because they may build on commits that have failed. */
  resume(): void {
    this.#dropped = undefined;
    this.#staged = [];
    this.#stagedBytes = 0;
  }

  /** Whether a commit is in progress. Commits that were dropped after a failure are not. */
  awaits(commitId: number): boolean {
    return this.#inFlight.some((one) => one.commitId === commitId);
  }

  /**
   * Throws `RangeError` if sizes that are about to be advertised include a commit in progress. A node may advertise
   * only flushed entries (invariant R1 of `Replica`).
   */
  requireFlushed(sizes: readonly OriginSize[]): void {
    for (const { firstSizes } of this.#inFlight) {
      for (const { origin, size } of sizes) {
        if (size < (firstSizes.get(origin) ?? Number.POSITIVE_INFINITY)) continue;
        throw new RangeError(`Invariant R1: expected to advertise only flushed entries, found ${size} of ${origin}.`);
      }
    }
  }

  /** Whether the next commit is still so small that it should collect more data until the current commit ends. */
  #mayGrow(): boolean {
    return this.#inFlight.length > 0 && this.#stagedBytes + this.#writer.queueBytes < worthwhileBytes;
  }

  #takeStaged(): CheckedSegment[] {
    let bytes = 0;
    let count = 0;
    while (count < this.#staged.length && bytes < maxCommitBytes)
      bytes += this.#staged[count++]?.segment.bytes.length ?? 0;
    this.#stagedBytes -= bytes;
    return this.#staged.splice(0, count);
  }
}

function bytesOf(segments: readonly CheckedSegment[]): number {
  return segments.reduce((sum, { segment }) => sum + segment.bytes.length, 0);
}

const nothingWritten: ReturnType<Writer['write']> = { segments: [], placed: [] };
