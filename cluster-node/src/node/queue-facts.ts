import type { Admission } from '../publishing/admission.ts';

/** What a node asks its work queues, which lie in a higher layer. A node without voters has no work queues. */
export interface QueueFacts {
  /** Returns the limits on unsettled jobs, which every publish has to pass. */
  admission(): Admission | undefined;
  /** Whether this node exchanges entries with a majority much more slowly than other voters do. */
  isSlow(): boolean;
  /** See `Nudge.recognizedSlots`. */
  recognizedSlots(origin: string): bigint;
}
