/**
 * `Designer` for the principal `demo:designer`. The gateway sets the author of every message, so users cannot fake it.
 */
export function nameOf(principal: string): string {
  const subject = principal.slice(principal.indexOf(':') + 1);
  return subject.charAt(0).toUpperCase() + subject.slice(1);
}

export function Avatar({ principal }: { principal: string }) {
  const hue = [...principal].reduce((sum, letter) => (sum * 31 + letter.charCodeAt(0)) % 360, 0);
  return (
    <span className="avatar" style={{ background: `oklch(48% 0.13 ${hue})` }} aria-hidden>
      {nameOf(principal).slice(0, 3)}
    </span>
  );
}
