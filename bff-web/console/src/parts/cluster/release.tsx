interface ReleaseProps {
  readonly version: string | null;
  readonly commit: string | null;
}

/** Digits of a commit that are shown. The tooltip has the whole hash. */
const shownDigits = 7;

/** Shows the version and the commit that a process runs. */
export function Release({ version, commit }: ReleaseProps) {
  if (version === null) return <span class="release">unknown</span>;
  return (
    <span class="release" title={`commit ${commit ?? 'unknown'}`}>
      {version} {commit !== null && commit !== 'unknown' && <code>{commit.slice(0, shownDigits)}</code>}
    </span>
  );
}
