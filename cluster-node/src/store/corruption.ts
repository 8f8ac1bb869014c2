import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

export interface CorruptedPosition {
  readonly origin: string;
  /** The entry whose segment or tree nodes are corrupted; undefined if the corruption may be anywhere in the tree. */
  readonly seq?: number;
}

/**
 * Stored data differs from what this node wrote. Report it with its position, so that the scrub checks and repairs the
 * data.
 */
export class DataCorruption extends GrapevineError {
  /** The position in the logs; undefined if the corruption is in data derived from them. */
  readonly position: CorruptedPosition | undefined;

  constructor(message: string, position?: CorruptedPosition, cause?: unknown) {
    super('DATA_DAMAGED', message, { cause });
    this.position = position;
  }
}

/**
 * Decodes stored bytes with `read`. A `DecodeError` there means corruption, so this throws `DataCorruption` instead.
 */
export function readStored<T>(what: string, read: () => T, position?: CorruptedPosition): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof DecodeError) throw new DataCorruption(`${what}: ${error.message}`, position, error);
    throw error;
  }
}

export function corrupted(message: string, position?: CorruptedPosition): DataCorruption {
  return new DataCorruption(message, position);
}

export function leafMismatch({ origin, seq }: Required<CorruptedPosition>): DataCorruption {
  return corrupted(`Entry ${origin}/${seq}: its bytes do not match the hash in the tree.`, { origin, seq });
}

/** Returns the result of `read`, or undefined if it throws `DataCorruption`, which `onCorruption` then gets. */
export function unlessCorrupted<T>(read: () => T, onCorruption?: (corruption: DataCorruption) => void): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof DataCorruption)) throw error;
    onCorruption?.(error);
    return undefined;
  }
}

/** Like `unlessCorrupted`, for a read whose own result can be undefined. */
export function orCorrupted<T>(read: () => T, onCorruption?: (corruption: DataCorruption) => void): T | 'damaged' {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof DataCorruption)) throw error;
    onCorruption?.(error);
    return 'damaged';
  }
}
