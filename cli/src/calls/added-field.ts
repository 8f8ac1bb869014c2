/**
 * Calls `send` with the `selection` of a GraphQL field that this release has added, and again without it if the BFF is
 * of the previous release. That one names the field that it does not know, and runs nothing.
 */
export async function withAddedField<Data>(
  selection: string,
  send: (selection: string) => Promise<Data>,
): Promise<Data> {
  try {
    return await send(selection);
  } catch (error) {
    const [field] = selection.split(' ', 1);
    if (error instanceof Error && error.message.includes(`"${field}"`)) return send('');
    throw error;
  }
}
