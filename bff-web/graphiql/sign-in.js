/**
 * Runs in the page before GraphiQL does, and signs its requests. The token comes from the link that `npm start` prints;
 * without a token, or when it is refused, requests wait while a dialog asks for a new token. A token in GraphiQL's own
 * headers pane takes precedence.
 */
{
  /** The console uses the same key, so that one sign-in is enough for a tab. */
  const key = 'grapevine-token';
  const given = new URLSearchParams(location.hash.slice(1)).get('token');
  if (given !== null) {
    sessionStorage.setItem(key, given);
    // The token must not stay in the address bar, nor in the history.
    history.replaceState(null, '', location.pathname + location.search);
  }

  let asked;
  /** Resolves with the token that the user types. Concurrent requests share one dialog. */
  const ask = (why) => {
    asked ??= new Promise((resolve) => {
      const dialog = document.createElement('dialog');
      dialog.innerHTML = `<form style="display: grid; gap: 0.75rem; width: 24rem; font: 1rem/1.4 system-ui, sans-serif">
        <strong>Sign in to GraphiQL</strong>
        <span>Open the link that npm start prints, or paste a token here.</span>
        <span role="alert" style="color: #b3122a"></span>
        <input type="password" aria-label="Token" autocomplete="off" required style="font: inherit; padding: 0.4rem">
        <button type="submit" style="font: inherit; padding: 0.4rem">Sign in</button>
      </form>`;
      dialog.querySelector('[role=alert]').textContent = why;
      dialog.addEventListener('cancel', (event) => event.preventDefault());
      dialog.addEventListener('submit', (event) => {
        event.preventDefault();
        const token = dialog.querySelector('input').value.trim();
        sessionStorage.setItem(key, token);
        asked = undefined;
        dialog.remove();
        resolve(token);
      });
      document.body.append(dialog);
      dialog.showModal();
    });
    return asked;
  };

  const send = window.fetch.bind(window);
  window.fetch = async (resource, init = {}) => {
    const headers = new Headers(init.headers);
    const isOurs = String(resource).includes('/web/graphql');
    // GraphiQL remembers headers between visits, also an empty placeholder.
    if (!isOurs || /^Bearer\s+\S/.test(headers.get('authorization') ?? '')) return send(resource, init);
    for (let why = ''; ; why = 'The server refused that token.') {
      const token = sessionStorage.getItem(key) ?? (await ask(why));
      headers.set('authorization', `Bearer ${token}`);
      const response = await send(resource, { ...init, headers });
      if (response.status !== 401) return response;
      if (sessionStorage.getItem(key) === token) sessionStorage.removeItem(key);
    }
  };
}
