const shownLines = 25;

/** Returns the end of what a program has printed. */
export function lastLines({ stdout, stderr, error }) {
  const text = `${stdout ?? ''}${stderr ?? ''}${error ? `${error.message}\n` : ''}`;
  return text.trimEnd().split('\n').slice(-shownLines).join('\n');
}

/** Ends the set-up with exit code 1. */
export function fail(what, remedy) {
  process.stderr.write(`\ngrapevine set-up: ${what}\n${remedy}\n`);
  process.exit(1);
}
