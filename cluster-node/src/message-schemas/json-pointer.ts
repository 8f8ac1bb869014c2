/** JSON Pointers (RFC 6901). */

/** Returns the pointer to a property or item of the value at `pointer`. */
export function below(pointer: string, step: string | number): string {
  return `${pointer}/${String(step).replaceAll('~', '~0').replaceAll('/', '~1')}`;
}

/** Returns the steps of a pointer in the fragment of a URI. */
export function stepsIn(fragment: string): readonly string[] {
  const steps = fragment.split('/').slice(1);
  return steps.map((step) => decoded(step).replaceAll('~1', '/').replaceAll('~0', '~'));
}

function decoded(step: string): string {
  try {
    return decodeURIComponent(step);
  } catch {
    return step;
  }
}
