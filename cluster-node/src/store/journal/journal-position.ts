/**
 * How far the database has caught up with its journal. Stored in `meta` as `applied u48 · id 16 · [salt 16]`, twice.
 * Data that release 0.1.0 wrote last has no second record, or an outdated second record.
 */
import { randomBytes } from 'node:crypto';
import { ByteReader, ByteWriter, equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { readStored } from '../corruption.ts';
import type { Change, KeyValueReader } from '../key-value.ts';
import { metaKey, positionKey } from '../keys.ts';
import { idBytes, saltBytes } from './journal-format.ts';

export interface JournalPosition {
  /** The newest record that is in the database. */
  readonly applied: number;
  /** Identifies this database's journal. */
  readonly id: Uint8Array;
  /**
   * The salt of the journal's current records; undefined if the database has everything and the journal is not needed.
   */
  readonly salt: Uint8Array | undefined;
}

/** A position whose journal is in use. */
export type OpenPosition = JournalPosition & { readonly salt: Uint8Array };

const copyKey = metaKey('journal copy');

export function newPosition(): JournalPosition {
  return { applied: 0, id: randomBytes(idBytes), salt: undefined };
}

/** The same position with a new salt, which invalidates all earlier records. */
export function withNewSalt(position: JournalPosition): OpenPosition {
  return { ...position, salt: randomBytes(saltBytes) };
}

/** Returns undefined for an empty database. */
export function readPosition(database: KeyValueReader): JournalPosition | undefined {
  const bytes = database.get('meta', positionKey);
  if (bytes === undefined) return undefined;
  return readStored('Journal position', () => {
    const reader = new ByteReader(bytes);
    const applied = reader.u48();
    const id = reader.bytes(idBytes);
    const salt = reader.remaining > 0 ? reader.bytes(saltBytes) : undefined;
    reader.end();
    return { applied, id, salt };
  });
}

/** Whether release 0.1.0 wrote to the database last. It does not update the views that were added later. */
export function isWrittenByOldRelease(database: KeyValueReader): boolean {
  const position = database.get('meta', positionKey);
  const copy = database.get('meta', copyKey);
  return position !== undefined && (copy === undefined || !equalBytes(position, copy));
}

/** Both records of a position. */
export function positionChanges(position: JournalPosition): readonly Change[] {
  const change = positionChange(position);
  return [change, { ...change, key: copyKey }];
}

export function positionChange({ applied, id, salt }: JournalPosition): Change {
  const writer = new ByteWriter(6 + idBytes + saltBytes);
  writer.u48(applied);
  writer.bytes(id);
  if (salt !== undefined) writer.bytes(salt);
  return { table: 'meta', key: positionKey, value: writer.finish() };
}
