import { queuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { ExpiringRecords } from '../../../retention/record-eraser.ts';
import { decodeRecord } from '../../core/records/record-bytes.ts';
import type { PlacedRecord } from '../../core/records/records.ts';

/**
 * The records of work queues that checkpoints have replaced, and refusals whose time has passed. Once these are erased,
 * the internal topic grows only with the work that is open.
 */
export function replacedRecords(isReplaced: (record: PlacedRecord) => boolean): ExpiringRecords {
  return {
    name: 'queue records',
    topic: queuesTopic,
    isObsolete: (entry) => {
      const record = entry.body && decodeRecord(entry.body);
      return record !== undefined && isReplaced({ ...entry, record });
    },
    everyMs: 300_000,
  };
}
