interface Choice {
  readonly sub: string;
  readonly rooms: readonly string[];
  readonly isBanned: boolean;
}

export function accountsPage(choices: readonly Choice[]): string {
  const buttons = choices.map(
    ({ sub, rooms, isBanned }) => `<button name="account" value="${sub}" ${isBanned ? 'disabled' : ''}>
      <strong>${sub}</strong> ${isBanned ? 'Banned' : `Rooms: ${rooms.join(', ')}`}
    </button>`,
  );
  return `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Choose a demo account</title>
<style>
  body { font: 16px/1.5 system-ui, sans-serif; color: #241c33; background: #f6f4fa; margin: 0; }
  main { max-width: 24rem; margin: 12vh auto; padding: 1rem; }
  button { display: grid; width: 100%; margin: 0.6rem 0; padding: 0.8rem 1rem; font: inherit; text-align: left;
    background: white; border: 1px solid #ddd7e8; border-radius: 10px; }
  button:enabled:hover { border-color: #6436b8; cursor: pointer; }
  button:disabled { color: #655d75; background: none; }
  h1 { font-size: 1.5rem; }
  strong { text-transform: capitalize; }
</style>
<main>
  <h1>Choose a demo account</h1>
  <p>This sign-in provider is for development. It asks for no password.</p>
  <form method="post">${buttons.join('')}</form>
</main>`;
}
