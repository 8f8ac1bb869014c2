/** Finds the largest size of an argument that an API accepts. */

/** Resolves with the text of the refusal, or with undefined if the size is accepted. */
type Trial = (size: number) => Promise<string | undefined>;

/** The bound is found to within this part of it. It is exact if a refusal names it. */
const precision = 1 / 16;
const margin = (size: number): number => Math.max(1, Math.floor(size * precision));

/**
 * Returns 0 if no size up to `ceiling` is accepted. The numbers in refusals are tried first, and so is `likely`, the
 * bound of a similar argument. They only shorten the search: trials decide.
 */
export async function findBound(ceiling: number, trial: Trial, likely = ceiling): Promise<number> {
  let accepted = 0;
  let refused = ceiling + 1;
  let named: number[] = [];
  while (refused - accepted > margin(accepted)) {
    const hints = [...named.flatMap((size) => [size, size + 1]), likely + margin(likely), ceiling, likely];
    const size = hints.find((hint) => hint > accepted && hint < refused) ?? between(accepted, refused);
    const refusal = await trial(size);
    if (refusal === undefined) {
      accepted = size;
    } else {
      refused = size;
      named = numbersIn(refusal);
    }
  }
  return accepted;
}

/** The geometric mean, because bounds range from 1 to millions. It is 1 as long as no size is known to be accepted. */
function between(accepted: number, refused: number): number {
  return Math.max(accepted + 1, Math.floor(Math.sqrt(accepted * refused)));
}

/** Returns the numbers of what a refusal expects, highest first. */
function numbersIn(refusal: string): number[] {
  const expected = refusal.match(/(?<=\b(?:most|to|than) )\d[\d,]*/g) ?? [];
  return expected.map((digits) => Number(digits.replaceAll(',', ''))).sort((a, b) => b - a);
}
