/** Calls the listeners of an application. Their errors are logged, because they must not reach the client's calls. */
export function notify<Value>(listeners: Iterable<(value: Value) => void>, value: Value): void {
  for (const listener of [...listeners]) {
    try {
      listener(value);
    } catch (error) {
      console.error(error);
    }
  }
}
