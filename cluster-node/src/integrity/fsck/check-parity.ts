import type { ScannedReader } from '../../storage/store/key-value.ts';
import { CheckedReader } from '../../storage/store/parity/checked-reader.ts';
import type { Problems } from './problems.ts';

/** Compares all records with their stripes. The data of an earlier release has none. */
export function checkParity(database: ScannedReader, problems: Problems): void {
  problems.attempt('Parity', () => {
    const reader = new CheckedReader(database, {
      corrected: ({ name }) => problems.add(`Stripe ${name}: a record is damaged. The node can correct it.`),
      lost: ({ name }) => problems.add(`Stripe ${name}: several records are damaged.`),
      stripesDamaged: () => problems.add('Parity: a stripe is damaged. The node can compute it again.'),
    });
    for (const _ of reader.checkAll(false));
  });
}
