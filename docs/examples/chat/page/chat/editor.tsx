interface Props {
  text: string;
  onSave: (text: string) => void;
  onEnd: () => void;
}

const focus = (input: HTMLInputElement | null) => input?.focus();

export function Editor({ text, onSave, onEnd }: Props) {
  function save(form: FormData) {
    const edited = String(form.get('text')).trim();
    if (edited !== '' && edited !== text) onSave(edited);
    onEnd();
  }

  return (
    <form className="editor" action={save}>
      <input
        name="text"
        aria-label="New text"
        defaultValue={text}
        ref={focus}
        autoComplete="off"
        onKeyDown={({ key }) => key === 'Escape' && onEnd()}
      />
      <button type="submit">Save</button>
      <button type="button" onClick={onEnd}>
        Cancel
      </button>
    </form>
  );
}
