import type { LogPosition } from '../../../cluster-node/src/log/log-position.ts';
import { isPrunedRange } from '../../../cluster-node/src/log/segment.ts';
import { segmentAt } from '../../../cluster-node/src/store/stored-log.ts';
import type { ScriptedNode } from '../scripted/scripted-node.ts';

/** What a disk has of an entry. It is `absent` if the log ends before it. */
export type StoredForm = 'entry' | 'archived' | 'erased' | 'pruned' | 'absent';

/** Reads the disk itself, so it also works while no process runs. */
export function storedForm({ data }: ScriptedNode, { origin, seq }: LogPosition): StoredForm {
  const segment = segmentAt(data, origin, seq);
  if (segment === undefined) return 'absent';
  return isPrunedRange(segment) ? 'pruned' : (segment.records[seq - segment.firstSeq]?.kind ?? 'absent');
}

/** Whether a disk has the texts of an entry, with or without its body. */
export function stores(node: ScriptedNode, place: LogPosition): boolean {
  const form = storedForm(node, place);
  return form === 'entry' || form === 'archived';
}
