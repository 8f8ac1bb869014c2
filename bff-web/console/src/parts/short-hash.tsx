import { useState } from 'preact/hooks';

interface ShortHashProps {
  readonly hash: string;
  /** Name of the hash for screen readers, such as `root of node-1`. */
  readonly what: string;
  /** Number of digits to show. */
  readonly digits?: number;
}

/**
 * Shows the beginning of a hash; a click copies all of it, or shows all of it if the browser does not allow copying.
 */
export function ShortHash({ hash, what, digits = 12 }: ShortHashProps) {
  const [copied, setCopied] = useState(false);
  const [isWhole, setWhole] = useState(false);
  if (isWhole) return <code class="whole-hash">{hash}</code>;
  const copy = async (): Promise<void> => {
    // Without HTTPS, there is no clipboard.
    await navigator.clipboard.writeText(hash);
    setCopied(true);
    setTimeout(() => setCopied(false), 1_500);
  };
  const shown = hash.length > digits ? `${hash.slice(0, digits)}…` : hash;
  return (
    <button
      type="button"
      class="hash"
      title={`${hash} (copy)`}
      aria-label={`Copy ${what}, ${shown}`}
      onClick={() => void copy().catch(() => setWhole(true))}
    >
      {copied ? 'copied' : shown}
    </button>
  );
}
