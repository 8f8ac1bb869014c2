import { useState } from 'preact/hooks';
import { ask } from '../api/graphql.ts';
import { printable } from '../format.ts';
import { ConfirmDialog } from './confirm-dialog.tsx';

/** The label of each thing that can be revoked, by the name of its argument in the mutation. */
const labels = { subject: 'Principal', token: 'Token', tokenId: 'Token id (jti)' };
type Target = keyof typeof labels;

/** Revokes a principal's credentials or one token, after a confirmation. */
export function RevokeForm({ onRevoked }: { readonly onRevoked: () => void }) {
  const [target, setTarget] = useState<Target>('subject');
  const [value, setValue] = useState('');
  const [isAsking, setAsking] = useState(false);
  const submit = (event: Event): void => {
    event.preventDefault();
    setAsking(true);
  };
  const revoke = async (): Promise<void> => void (await ask('revoke', { [target]: value.trim() }));
  const close = (done: boolean): void => {
    setAsking(false);
    if (!done) return;
    setValue('');
    onRevoked();
  };
  return (
    <>
      <form class="fields" onSubmit={submit}>
        <label>
          Kind
          <select value={target} onChange={({ currentTarget }) => setTarget(currentTarget.value as Target)}>
            {Object.entries(labels).map(([name, label]) => (
              <option key={name} value={name}>
                {label}
              </option>
            ))}
          </select>
        </label>
        <label>
          {labels[target]}
          <input
            required
            pattern=".*\S.*"
            autocomplete="off"
            spellcheck={false}
            value={value}
            onInput={({ currentTarget }) => setValue(currentTarget.value)}
          />
        </label>
        <button type="submit" class="primary">
          Revoke…
        </button>
      </form>
      {isAsking && (
        <ConfirmDialog
          title={target === 'subject' ? `Revoke all credentials of ${printable(value)}?` : 'Revoke this token?'}
          action="Revoke"
          busy="Revoking…"
          isDangerous
          run={revoke}
          onClose={close}
        >
          <p>
            {target === 'subject'
              ? 'For a year, all gateways reject the tokens and sessions that this principal has now, and its API keys. Later tokens are valid.'
              : 'All gateways reject it.'}{' '}
            Open streams end. This cannot be undone.
          </p>
        </ConfirmDialog>
      )}
    </>
  );
}
