import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

export interface DamagedPlace {
  readonly origin: string;
  /** The entry whose segment or tree nodes are damaged; undefined if the damage may be anywhere in the tree. */
  readonly seq?: number;
}

/** Stored data differs from what this node wrote. Report it with its place, so that the scrub checks and repairs it. */
export class DataDamage extends GrapevineError {
  /** The place in the logs; undefined if the damage is in data derived from them. */
  readonly place: DamagedPlace | undefined;

  constructor(message: string, place?: DamagedPlace, cause?: unknown) {
    super('DATA_DAMAGED', message, { cause });
    this.place = place;
  }
}

/** Decodes stored bytes with `read`. A `DecodeError` there means damage, so this throws `DataDamage` instead. */
export function readStored<T>(what: string, read: () => T, place?: DamagedPlace): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof DecodeError) throw new DataDamage(`${what}: ${error.message}`, place, error);
    throw error;
  }
}

export function damaged(message: string, place?: DamagedPlace): DataDamage {
  return new DataDamage(message, place);
}

export function leafMismatch({ origin, seq }: Required<DamagedPlace>): DataDamage {
  return damaged(`Entry ${origin}/${seq}: its bytes do not match the hash in the tree.`, { origin, seq });
}

/** Returns the result of `read`, or undefined if it throws `DataDamage`, which `onDamage` then gets. */
export function unlessDamaged<T>(read: () => T, onDamage?: (damage: DataDamage) => void): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof DataDamage)) throw error;
    onDamage?.(error);
    return undefined;
  }
}

/** Like `unlessDamaged`, for a read whose own result can be undefined. */
export function orDamaged<T>(read: () => T, onDamage?: (damage: DataDamage) => void): T | 'damaged' {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof DataDamage)) throw error;
    onDamage?.(error);
    return 'damaged';
  }
}
