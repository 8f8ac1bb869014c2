/** The steps of a verification, in order. */
export type Step =
  | 'document'
  | 'id'
  | 'entry'
  | 'position'
  | 'path'
  | 'public-key'
  | 'signature'
  | 'origin'
  | 'history'
  | 'message'
  | 'erasure';

/** The result of a failed verification: the first step that failed, and why. */
export interface Refused {
  readonly valid: false;
  readonly step: Step;
  /** Says what was found and what was expected, for people to read. */
  readonly reason: string;
}
