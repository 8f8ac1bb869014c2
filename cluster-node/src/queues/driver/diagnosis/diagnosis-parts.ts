import type { KeyValueReader } from '../../../store/key-value.ts';
import type { Views } from '../../../views/views.ts';
import type { JobViews } from '../requests/job-statuses.ts';

/** What the files of this directory read. */
export interface DiagnosisParts {
  /** Everything that is flushed. */
  readonly store: KeyValueReader;
  readonly views: JobViews & Pick<Views, 'vector' | 'expand' | 'internalEntry'>;
}
