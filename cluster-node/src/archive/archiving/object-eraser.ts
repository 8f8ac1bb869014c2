import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { LogPosition } from '../../log/log-position.ts';
import { blockName, largeNameAt, objectNamed, sharedNameAt } from '../../store/archive-blocks.ts';
import {
  type ExpiryNote,
  expiryNotes,
  forgetExpiry,
  forgetPruned,
  forgetUrgent,
  markLookedAt,
  type PrunedNote,
  prunedNotes,
  type UrgentNote,
  urgentNotes,
} from '../../store/erasure-notes/archived-remains.ts';
import type { LogStore } from '../../store/log-store.ts';
import { prunedRangeAt } from '../../store/stored-log.ts';
import { type ErasedEverywhere, erasableBodies } from './erasable-bodies.ts';
import type { ObjectUpdater } from './object-updater.ts';

/**
 * Time in milliseconds between two passes over the *urgent notes*: the stored marks of bodies that have to leave the
 * archive within seconds (`archived-remains.ts`). Erasures that follow each other closely then share one write.
 */
const urgentPauseMs = 5_000;
/**
 * Time before each pass over the blocks with expired messages, in milliseconds. By the first pass, S3 no longer accepts
 * writes that the node sent before its start, so the objects need no purge.
 */
const usualExpiryPauseMs = 15 * 60_000;
/**
 * Time between two passes over pruned objects, in milliseconds. Each pass asks all members, and a member may be absent
 * for long.
 */
const prunedPauseMs = 30_000;
/**
 * The most passes that skip a block because its messages are still expiring. The next pass cleans the block anyway, so
 * an expired body stays in the archive for about an hour at most.
 */
const maxSkips = 3;
/**
 * The most objects that one turn cleans (as many as the archiver uploads in one step), and the most notes that one turn
 * reads.
 */
const turnObjects = 16;
const turnNotes = 1_024;
/** Objects that are changed at the same time. Each may take several times 16 MiB of memory. */
const maxUpdates = 4;

export interface ObjectEraserParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly updater: ObjectUpdater;
  readonly erasedEverywhere: ErasedEverywhere;
  readonly clock: Clock;
  readonly ownOrigin: string;
  /** Replaces `usualExpiryPauseMs`. */
  readonly expiryPauseMs?: number | undefined;
}

/**
 * A walk over the notes of one kind, in several turns. A *note* is a stored mark that an archive object may still have
 * erased bodies (`archived-remains.ts`). If cleaning fails for a note, the pass skips it, and the next pass retries it.
 */
interface Pass {
  readonly pauseMs: number;
  dueMs: number;
  /** The last note that this pass has taken; undefined between passes. */
  after: LogPosition | undefined;
  hasLeftWork: boolean;
  /** When the backlog began: the start of the first pass after the last pass that finished all its work. */
  owesSinceMs: number | undefined;
}

/** For each note, the names of the objects that have to be cleaned before the note can be deleted. */
type Work<Note> = Map<Note, readonly string[] | 'damaged'>;

/** How to tell that a note is done, and how to delete it. */
interface Ending<Note> {
  /** `staying` are the erased entries whose bodies had to stay in one of the note's objects. */
  readonly isDone: (note: Note, staying: ReadonlySet<number>) => boolean;
  readonly forget: (done: Note[]) => Promise<void>;
}

/**
 * Erases from the archive what was erased on this node. Requested erasures take seconds. A block with expired messages
 * waits until no more of them expire, so that it is rewritten once and not once per message. The block's note stays
 * until these messages have expired on every member.
 */
export class ObjectEraser {
  readonly #parts: ObjectEraserParts;
  readonly #urgent: Pass;
  readonly #expiry: Pass;
  readonly #pruned: Pass;

  constructor(parts: ObjectEraserParts) {
    this.#parts = parts;
    const idle = { after: undefined, hasLeftWork: false, owesSinceMs: undefined };
    this.#urgent = { ...idle, pauseMs: urgentPauseMs, dueMs: 0 };
    this.#pruned = { ...idle, pauseMs: prunedPauseMs, dueMs: 0 };
    const { clock, ownOrigin, expiryPauseMs = usualExpiryPauseMs } = parts;
    // Nodes begin at different times, so that they do not race for the same objects.
    const offsetMs = Number.parseInt(ownOrigin.slice(0, 8), 16) % (expiryPauseMs / 3);
    const dueMs = clock.monotonicMs() + expiryPauseMs + offsetMs;
    this.#expiry = { ...idle, pauseMs: expiryPauseMs, dueMs };
  }

  /** For how long erasures have been due without being done, in milliseconds. */
  get backlogMs(): number {
    const nowMs = this.#parts.clock.monotonicMs();
    return nowMs - Math.min(...[this.#urgent, this.#expiry, this.#pruned].map((pass) => pass.owesSinceMs ?? nowMs));
  }

  /** Carries out some requested erasures. Returns whether more are due. */
  eraseUrgent(): Promise<boolean> {
    const { store, updater } = this.#parts;
    const data = store.flushed;
    const namesOf = ({ origin, seq, mayBeLarge }: UrgentNote): string[] =>
      [sharedNameAt(data, origin, seq), mayBeLarge ? largeNameAt(data, origin, seq) : undefined].filter(isName);
    return this.#turn(this.#urgent, async (pass) => {
      const { work } = take(pass, urgentNotes(data, pass.after), (note) => updater.local(() => namesOf(note)));
      await this.#clean(pass, work, {
        isDone: ({ seq }, staying) => !staying.has(seq),
        forget: (done) => store.maintain((batch) => forgetUrgent(batch, done)),
      });
    });
  }

  /** Erases the expired messages of some blocks. Returns whether more are due. */
  eraseExpired(): Promise<boolean> {
    const { store, updater } = this.#parts;
    const data = store.flushed;
    const namesOf = ({ origin, seq, isQuiet, looks }: ExpiryNote) =>
      isQuiet || looks >= maxSkips ? updater.local(() => [blockName(data, origin, seq)].filter(isName)) : undefined;
    return this.#turn(this.#expiry, async (pass) => {
      const { taken, work } = take(pass, expiryNotes(data, pass.after), namesOf);
      // The blocks are marked before their segments are read, so that a note stays if another message expires
      // meanwhile.
      if (taken.length > 0) await store.maintain((batch) => markLookedAt(batch, taken));
      await this.#clean(pass, work, {
        isDone: (_, staying) => staying.size === 0,
        forget: (done) => store.maintain((batch) => forgetExpiry(batch, done)),
      });
    });
  }

  /** Removes some objects whose entries this node had to prune in order to catch up. Returns whether more are due. */
  erasePruned(): Promise<boolean> {
    const { store, updater } = this.#parts;
    return this.#turn(this.#pruned, async (pass) => {
      const { taken } = take(pass, prunedNotes(store.flushed, pass.after), ({ names }) => names);
      const { after } = pass;
      for (const note of taken) {
        // After a failure, the next turn continues with the next note.
        pass.after = note;
        if (await this.#isGoneEverywhere(note)) {
          for (const name of note.names) await updater.remove(name);
          await store.maintain((batch) => forgetPruned(batch, note));
        } else pass.hasLeftWork = true;
      }
      pass.after = after;
    });
  }

  async #isGoneEverywhere({ origin, firstSeq, endSeq }: PrunedNote): Promise<boolean> {
    const { store, erasedEverywhere } = this.#parts;
    if ((prunedRangeAt(store.flushed, origin, firstSeq)?.head.size ?? 0) < endSeq) return false;
    const seqs = Array.from({ length: endSeq - firstSeq }, (_, i) => firstSeq + i);
    return (await erasedEverywhere(origin, seqs)).size === seqs.length;
  }

  async #turn(pass: Pass, run: (pass: Pass) => Promise<void>): Promise<boolean> {
    const { clock } = this.#parts;
    if (clock.monotonicMs() < pass.dueMs) return false;
    pass.owesSinceMs ??= clock.monotonicMs();
    try {
      await run(pass);
    } catch (error) {
      pass.hasLeftWork = true;
      throw error;
    } finally {
      if (pass.after === undefined) {
        if (!pass.hasLeftWork) pass.owesSinceMs = undefined;
        pass.hasLeftWork = false;
        pass.dueMs = clock.monotonicMs() + pass.pauseMs;
      }
    }
    return pass.after !== undefined;
  }

  /**
   * Erases from the objects, and forgets the notes whose objects are clean or marked as broken. If one object fails,
   * the other objects are still tried, and the call then rejects with the first error.
   */
  async #clean<Note>(pass: Pass, work: Work<Note>, { isDone, forget }: Ending<Note>): Promise<void> {
    const waiting = new Set(namesIn(work)).values();
    const cleaned = new Map<string, ReadonlySet<number> | undefined>();
    const failures: unknown[] = [];
    const cleanNext = async (): Promise<void> => {
      for (const name of waiting) {
        try {
          cleaned.set(name, await this.#cleanObject(name));
        } catch (error) {
          failures.push(error);
        }
      }
    };
    const isCleanFor = (note: Note, name: string): boolean => {
      const staying = cleaned.get(name);
      return staying !== undefined && isDone(note, staying);
    };
    await Promise.all(Array.from({ length: maxUpdates }, cleanNext));
    const done = [...work].filter(([note, names]) => names !== 'damaged' && names.every((n) => isCleanFor(note, n)));
    if (done.length < work.size) pass.hasLeftWork = true;
    if (done.length > 0) await forget(done.map(([note]) => note));
    if (failures.length > 0) throw failures[0];
  }

  /**
   * Returns the erased entries whose bodies had to stay. Returns undefined if the node cannot tell what is erased,
   * because some of its own segments are corrupted.
   */
  async #cleanObject(name: string): Promise<ReadonlySet<number> | undefined> {
    const { store, updater, erasedEverywhere } = this.#parts;
    const object = updater.local(() => objectNamed(store.flushed, name));
    if (object === 'damaged') return undefined;
    if (object === undefined) return new Set();
    const { erases, staying } = await erasableBodies(store.flushed, erasedEverywhere, object);
    if (erases.size > 0) await updater.erase(object, erases);
    return object.isIncomplete ? undefined : staying;
  }
}

/** Takes the notes of one turn and moves the pass past them. `namesOf` returns undefined for notes that are not due. */
function take<Note extends LogPosition>(
  pass: Pass,
  notes: Iterable<Note>,
  namesOf: (note: Note) => readonly string[] | 'damaged' | undefined,
): { readonly taken: readonly Note[]; readonly work: Work<Note> } {
  const taken: Note[] = [];
  const work: Work<Note> = new Map();
  const objects = new Set<string>();
  pass.after = undefined;
  for (const note of notes) {
    if (objects.size >= turnObjects || taken.length === turnNotes) {
      pass.after = taken.at(-1);
      break;
    }
    taken.push(note);
    const names = namesOf(note);
    if (names !== undefined) work.set(note, names);
    if (typeof names === 'object') for (const name of names) objects.add(name);
  }
  return { taken, work };
}

function namesIn(work: Work<unknown>): string[] {
  return [...work.values()].flatMap((names) => (names === 'damaged' ? [] : names));
}

function isName(name: string | undefined): name is string {
  return name !== undefined;
}
