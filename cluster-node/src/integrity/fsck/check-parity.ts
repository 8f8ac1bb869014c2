import { ignoreProgress } from '@grapevine/shared/progress/progress.ts';
import { StepCounter } from '@grapevine/shared/progress/step-counter.ts';
import type { ScannedReader } from '../../store/key-value.ts';
import { positionKey } from '../../store/keys.ts';
import { CheckedReader } from '../../store/parity/checked-reader.ts';
import type { Problems } from './problems.ts';

/** Compares all records with their stripes. The data of an earlier release has no stripes. */
export function checkParity(database: ScannedReader, problems: Problems, onProgress = ignoreProgress): void {
  problems.attempt('Parity', () => {
    const stripesCorrupted = () => problems.add('Parity: a stripe is corrupted. The node can compute it again.');
    const reader = new CheckedReader(database, {
      corrected: ({ name }) => problems.add(`Stripe ${name}: a record is corrupted. The node can correct it.`),
      lost: ({ name }) => problems.add(`Stripe ${name}: several records are corrupted.`),
      stripesCorrupted,
    });
    // The stripe that covers the journal's position is checked separately. The reader needs that stripe to tell whether
    // all other stripes are current, but does not report its corruption.
    if (reader.stripes.areComplete() && reader.stripes.read('meta', positionKey) === undefined) stripesCorrupted();
    using stripes = new StepCounter(onProgress, 'checking stripes of the parity', database.count('parity'));
    for (const _ of reader.checkAll(false)) stripes.add(1);
  });
}
