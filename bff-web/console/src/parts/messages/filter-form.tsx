import type { MessageFilter } from '../../api/messages.ts';

/** Asks for the conditions that messages must match. Calls `onChange` with undefined if there are none. */
export function FilterForm({ onChange }: { readonly onChange: (filter: MessageFilter | undefined) => void }) {
  return (
    <form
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
      <button type="submit">Filter</button>
      <button type="reset">Clear</button>
    </form>
  );
}

/** Browsers otherwise accept years with six digits. */
const latest = '9999-01-01T00:00';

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
