import { useEffect, useRef } from 'preact/hooks';
import type { MessageFilter } from '../../api/messages.ts';
import { dateAndTime } from '../../format.ts';

interface FilterFormProps {
  readonly initial: MessageFilter | undefined;
  /** Gets undefined if there are no conditions. */
  readonly onChange: (filter: MessageFilter | undefined) => void;
}

/** Asks for the conditions that messages must match. */
export function FilterForm({ initial, onChange }: FilterFormProps) {
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => {
    const texts = textsOf(initial ?? {});
    for (const input of form.current?.querySelectorAll('input') ?? []) input.value = texts[input.name] ?? '';
  }, []);
  return (
    <form
      ref={form}
      class="fields short"
      onSubmit={(event) => {
        event.preventDefault();
        onChange(filterOf(new FormData(event.currentTarget)));
      }}
      onReset={() => onChange(undefined)}
    >
      <label>
        Author
        <input name="author" maxLength={256} spellcheck={false} />
      </label>
      <label>
        Key
        <input name="key" maxLength={256} spellcheck={false} />
      </label>
      <label>
        Header
        <input name="header" placeholder="name=value" pattern="[^=]+=.*" title="name=value" spellcheck={false} />
      </label>
      <label>
        From
        <input name="from" type="datetime-local" max={latest} />
      </label>
      <label>
        Until
        <input name="until" type="datetime-local" max={latest} />
      </label>
      <div class="buttons">
        {' '}
        <button type="submit">Filter</button>
        <button type="reset">Clear</button>
      </div>
    </form>
  );
}

/** Browsers otherwise accept years with six digits. */
const latest = '9999-01-01T00:00';

/** The contents of the fields, by their names. */
function textsOf({ author, key, headers = {}, from, until }: MessageFilter): Record<string, string | undefined> {
  const local = (moment: string): string => dateAndTime(moment).replace(' ', 'T').slice(0, 16);
  return {
    author,
    key,
    header: Object.entries(headers)[0]?.join('='),
    from: from && local(from),
    until: until && local(until),
  };
}

function filterOf(form: FormData): MessageFilter | undefined {
  const [author, key, header, from, until] = ['author', 'key', 'header', 'from', 'until'].map((name) =>
    String(form.get(name)),
  );
  const [, name, value = ''] = /^([^=]+)=(.*)$/.exec(header ?? '') ?? [];
  const filter = {
    ...(author && { author }),
    ...(key && { key }),
    ...(name && { headers: { [name]: value } }),
    ...(from && { from: new Date(from).toISOString() }),
    ...(until && { until: new Date(until).toISOString() }),
  };
  return Object.keys(filter).length === 0 ? undefined : filter;
}
