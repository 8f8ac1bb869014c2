import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { type DataDamage, orDamaged } from '../../../store/damage.ts';
import { hadKey } from '../../../views/erasure/erased-publishes.ts';
import { keyOfTopic } from '../../../views/state-records.ts';
import type { Views } from '../../../views/views.ts';
import type { KeyReader } from '../../core/plans/conditions.ts';

/** Reads what conditional publishes depend on from the views. */
export function storedKeys(
  views: Pick<Views, 'earlierOfKey' | 'earlierPublish' | 'copiesOf'>,
  agreedClock: Clock,
  onDamage: (damage: DataDamage) => void,
): KeyReader {
  return {
    newest: (topic, key) =>
      orDamaged(() => {
        const [newest] = views.earlierOfKey(keyOfTopic(topic, key));
        return newest;
      }, onDamage),
    copiesOf: (id) => orDamaged(() => views.copiesOf(id), onDamage),
    first(author, idempotencyKey) {
      const earlier = orDamaged(() => views.earlierPublish(author, idempotencyKey, agreedClock), onDamage);
      if (typeof earlier !== 'object' || 'entry' in earlier) return earlier;
      const { id, version } = earlier;
      return { id, entry: earlier, version, hadKey: (key) => hadKey(earlier, idempotencyKey, key) };
    },
  };
}
