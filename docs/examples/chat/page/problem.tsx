import { useCallback, useState } from 'react';

/** Runs what a user has asked for, and keeps its error. */
export function useAction() {
  const [error, setError] = useState<Error>();
  const run = useCallback((action: Promise<unknown>): void => {
    setError(undefined);
    action.catch(setError);
  }, []);
  return { run, error };
}

export function Problem({ error }: { error: Error | undefined }) {
  if (error === undefined) return null;
  return (
    <p className="problem" role="alert">
      {error.message}
    </p>
  );
}
