import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/** Runs `work`, which may refuse its input, but only with an error that is meant for the client. */
export async function attempt(work: () => unknown): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!(error instanceof GrapevineError) || error.status >= 500) throw error;
  }
}

export function listOf<Item>(length: number, itemAt: (index: number) => Item): Item[] {
  return Array.from({ length }, (_, index) => itemAt(index));
}
