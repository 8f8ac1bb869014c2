import type { Messages } from 'grapevine/react';
import type { ChangeEvent } from 'react';
import { Problem, useAction } from '../problem.tsx';
import { pictureTypes } from './content.tsx';

/** What fits into a message in base64. */
const maxPictureBytes = 192 * 1024;

interface Props {
  send: Messages['send'];
  onTyping: (isTyping: boolean) => void;
}

export function Composer({ send, onTyping }: Props) {
  const { run, error } = useAction();

  function sendText(form: FormData) {
    const text = String(form.get('text')).trim();
    if (text !== '') run(send(text));
    onTyping(false);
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
          onChange={({ target }) => onTyping(target.value !== '')}
        />
        <button type="submit" className="primary">
          Send
        </button>
      </form>
    </>
  );
}
