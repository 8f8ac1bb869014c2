import { useState } from 'preact/hooks';

/** Like `useState`, but the back button and a reload restore the value. `name` must be unique on a page. */
export function useHistoryState<Value>(name: string, initial: Value): [Value, (value: Value) => void] {
  const [value, setValue] = useState<Value>(history.state?.[name] ?? initial);
  const keep = (next: Value): void => {
    setValue(next);
    history.replaceState({ ...history.state, [name]: next }, '');
  };
  return [value, keep];
}
