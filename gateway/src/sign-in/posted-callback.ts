import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { EdgeRequest } from '../request-context.ts';

/** The parameters have to fit into a URL afterwards. */
const maxFormBytes = 8_192;
const callbackParameters = ['code', 'state', 'iss', 'error', 'error_description'];

/**
 * Returns the parameters of a callback that came as a form (`response_mode=form_post`). Throws `SIGN_IN_FAILED` if it
 * is too long or breaks off.
 */
export async function postedCallback({ body }: EdgeRequest): Promise<URLSearchParams> {
  let form = Buffer.alloc(0);
  try {
    // Destroying the body would close the connection before the response.
    for await (const chunk of body.iterator({ destroyOnReturn: false })) {
      form = Buffer.concat([form, chunk as Buffer]);
      if (form.length > maxFormBytes) break;
    }
  } catch {
    throw new GrapevineError('SIGN_IN_FAILED', 'The form of the provider broke off.');
  }
  if (form.length > maxFormBytes) {
    throw new GrapevineError('SIGN_IN_FAILED', `The form of the provider has more than ${maxFormBytes} bytes.`);
  }
  return new URLSearchParams(
    [...new URLSearchParams(form.toString())].filter(([name]) => callbackParameters.includes(name)),
  );
}
