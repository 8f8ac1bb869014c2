import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { type DataCorruption, orCorrupted } from '../../../store/corruption.ts';
import { hadKey } from '../../../views/erasure/erased-publishes.ts';
import { keyOfTopic } from '../../../views/state-records.ts';
import type { Views } from '../../../views/views.ts';
import type { KeyReader } from '../../core/plans/conditions.ts';

/** Reads what conditional publishes depend on from the views. */
export function storedKeys(
  views: Pick<Views, 'earlierOfKey' | 'earlierPublish' | 'copiesOf'>,
  agreedClock: Clock,
  onCorruption: (corruption: DataCorruption) => void,
): KeyReader {
  return {
    newest: (topic, key) =>
      orCorrupted(() => {
        const [newest] = views.earlierOfKey(keyOfTopic(topic, key));
        return newest;
      }, onCorruption),
    copiesOf: (id) => orCorrupted(() => views.copiesOf(id), onCorruption),
    first(author, idempotencyKey) {
      const earlier = orCorrupted(() => views.earlierPublish(author, idempotencyKey, agreedClock), onCorruption);
      if (typeof earlier !== 'object' || 'entry' in earlier) return earlier;
      const { id, version } = earlier;
      return { id, entry: earlier, version, hadKey: (key) => hadKey(earlier, idempotencyKey, key) };
    },
  };
}
