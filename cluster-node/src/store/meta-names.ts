/**
 * The names with which keys of the table `meta` begin, and the files that describe the rest. Only the records of
 * `views/state-records.ts` have no name: their keys begin with a byte from 1 to 3.
 */
export type MetaName =
  | 'archive ' // Only a prefix: a rebuild uses it to copy all records of the archive.
  | 'archive broken ' // archive/broken-objects.ts
  | 'archive until ' // archive/archiving/progress.ts
  | `archive ${'used' | 'without ' | 'expired ' | 'pruned '}` // erasure-notes/archived-remains.ts
  | 'checkpoint' // store/indexes/indexes.ts
  | 'damage' // integrity/corruption/corruption-history.ts
  | 'filler ' // store/lmdb/wipe-pages.ts
  | 'horizon ' // views/erasure/horizons.ts
  | ('journal' | 'journal copy') // store/journal/journal-position.ts
  | 'loose ' // erasure-notes/loose-blocks.ts
  | `pruning ${PruningName}`
  | 'remains ' // erasure-notes/remains.ts
  | `runs/${number | ''}` // store/indexes/run-manifest.ts
  | ('schema' | 'later views') // store/schema.ts
  | 'scrub' // integrity/corruption/scrub-position.ts
  | 'spent ' // store/indexes/spent-keys.ts
  | 'unsigned' // store/old-formats/unsigned-record.ts
  | 'unused'; // store/lmdb/lmdb-key-value.ts

/** What follows "pruning " in the notes of pruning and of the comparison with other members. */
export type PruningName =
  | '' // Only a prefix: a rebuild uses it to copy all of these notes.
  | 'confirmed settings' // erasure-notes/confirmed-settings.ts
  | 'dead' // erasure-notes/dead-records.ts
  | `${'holes' | 'doubts'} ${'listed' | 'new ' | 'taken '}` // erasure-notes/pending-checks.ts
  | 'kept since' // erasure-notes/kept-since.ts
  | `member ${string}` // reconciliation/members/roster.ts
  | ('missed' | 'comparing') // erasure-notes/missed-entries.ts
  | ('on' | 'block ' | 'queue ') // erasure-notes/erased-blocks.ts
  | 'requested ' // erasure-notes/erased-on-request.ts
  | 'shared rules' // erasure-notes/shared-rules.ts
  | 'unconfirmed clock'; // erasure-notes/unconfirmed-clock.ts
