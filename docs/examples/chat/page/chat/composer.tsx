import type { User } from 'grapevine/client';
import type { Messages } from 'grapevine/react';
import type { ChangeEvent } from 'react';
import { Problem, useAction } from '../problem.tsx';
import { pictureTypes } from './content.tsx';
import { useTyping } from './use-typing.ts';

/** What fits into a message in base64. */
const maxPictureBytes = 192 * 1024;

/** Saves keyboard users the way through all messages. On a phone, the keyboard would cover them. */
function focusUnlessTouch(input: HTMLInputElement | null): void {
  if (!matchMedia('(pointer: coarse)').matches) input?.focus();
}

interface Props {
  topic: string;
  user: User;
  send: Messages['send'];
}

export function Composer({ topic, user, send }: Props) {
  const { typists, announce } = useTyping(topic, user);
  const { run, error } = useAction();

  function sendText(form: FormData) {
    const text = String(form.get('text')).trim();
    if (text !== '') run(send(text));
    announce(false);
  }

  async function sendPicture(file: File) {
    if (file.size > maxPictureBytes) throw new Error('Choose a picture of at most 192 KiB.');
    await send(file, { headers: { 'file-name': file.name } });
  }

  function choosePicture({ target }: ChangeEvent<HTMLInputElement>) {
    for (const file of target.files ?? []) run(sendPicture(file));
    target.value = '';
  }

  return (
    <>
      <Problem error={error} />
      <p className="typing" role="status">
        {typists.length > 0 && `${typists.join(' and ')} ${typists.length === 1 ? 'is' : 'are'} typing…`}
      </p>
      <form className="composer" action={sendText}>
        <label className="button">
          Picture
          <input type="file" className="unseen" accept={pictureTypes.join()} onChange={choosePicture} />
        </label>
        <input
          name="text"
          aria-label="Your message"
          placeholder="Message"
          autoComplete="off"
          ref={focusUnlessTouch}
          onChange={({ target }) => announce(target.value !== '')}
        />
        <button type="submit" className="primary">
          Send
        </button>
      </form>
    </>
  );
}
