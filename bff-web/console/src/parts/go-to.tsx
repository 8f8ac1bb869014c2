import { useRef } from 'preact/hooks';

interface GoToProps {
  readonly label: string;
  readonly placeholder: string;
  /** Returns the link for what was entered. */
  readonly to: (text: string) => string;
}

/** A field that opens a page by a name or an id. */
export function GoTo({ label, placeholder, to }: GoToProps) {
  const input = useRef<HTMLInputElement>(null);
  const submit = (event: Event): void => {
    event.preventDefault();
    const text = input.current?.value.trim() ?? '';
    if (text !== '') location.hash = to(text);
  };
  return (
    <form onSubmit={submit}>
      <label>
        {label}
        <input ref={input} placeholder={placeholder} spellcheck={false} autoComplete="off" required />
      </label>
      <button type="submit">Open</button>
    </form>
  );
}
