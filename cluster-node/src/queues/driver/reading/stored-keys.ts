import { DataDamage } from '../../../storage/store/damage.ts';
import { keyOfTopic } from '../../../storage/views/state-records.ts';
import type { Views } from '../../../storage/views/views.ts';
import type { KeyReader } from '../../core/plans/conditions.ts';

/** Reads what conditional publishes depend on from the views. */
export function storedKeys(
  views: Pick<Views, 'earlierOfKey' | 'byIdempotencyKey'>,
  onDamage: (damage: DataDamage) => void,
): KeyReader {
  function read<Found>(find: () => Found): Found | 'damaged' {
    try {
      return find();
    } catch (error) {
      if (!(error instanceof DataDamage)) throw error;
      onDamage(error);
      return 'damaged';
    }
  }
  return {
    newest: (topic, key) =>
      read(() => {
        const [newest] = views.earlierOfKey(keyOfTopic(topic, key));
        return newest;
      }),
    first: (author, idempotencyKey) => read(() => views.byIdempotencyKey(author, idempotencyKey)),
  };
}
