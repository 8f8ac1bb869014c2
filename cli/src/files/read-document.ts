import { isUtf8 } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { decodeText } from '@grapevine/shared/files/decode-text.ts';
import { parseYaml } from '@grapevine/shared/files/parse-yaml.ts';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';

/** Limit for standard input, which may never end: more than any schema or message takes. */
const maxBytes = 4 * 1024 * 1024;

/**
 * Returns the body of a message, unchanged, from a file or from standard input for `-`. Throws `CommandError` if it is
 * not UTF-8.
 */
export async function readBody(file: string, context: Context): Promise<string> {
  const bytes = await readBytes(file, context);
  if (isUtf8(bytes)) return bytes.toString();
  throw new CommandError(`${nameOf(file)} is not UTF-8 text; save it as UTF-8, or encode it, for example with base64.`);
}

/** Returns the text of a file, or of standard input for `-`, in whichever encoding an editor has saved it. */
export async function readText(file: string, context: Context): Promise<string> {
  return decoded(await readBytes(file, context), file);
}

/**
 * Returns the value in a file of JSON or YAML, or in standard input for `-`. Throws `CommandError` with the position of
 * the first mistake.
 */
export async function readDocument(file: string, context: Context): Promise<unknown> {
  const text = await readText(file, context);
  // JSON is YAML, whose parser also reports repeated keys.
  const { value, problems } = parseYaml(text);
  const [problem] = problems;
  if (problem === undefined) return value;
  if (/\.json$/i.test(file)) requireJson(text, file);
  throw new CommandError(`${nameOf(file)}, line ${problem.line}, column ${problem.column}: ${problem.message}`);
}

/**
 * Throws the JSON parser's error if `text` is not JSON. For a file that is meant to be JSON, advice about YAML would
 * mislead.
 */
function requireJson(text: string, file: string): void {
  try {
    JSON.parse(text);
  } catch (error) {
    throw new CommandError(`${file}: ${(error as SyntaxError).message}.`);
  }
}

function decoded(bytes: Uint8Array, file: string): string {
  try {
    return decodeText(bytes);
  } catch (error) {
    throw new CommandError(`cannot read ${nameOf(file)}: ${(error as Error).message}.`);
  }
}

function readBytes(file: string, { host, stdin }: Context): Promise<Buffer> {
  return file === '-' ? readAll(stdin) : readNamed(file, resolve(host.cwd(), file));
}

async function readNamed(file: string, path: string): Promise<Buffer> {
  try {
    return await readFile(path);
  } catch (error) {
    throw new CommandError(`cannot read ${file}: ${(error as Error).message}.`);
  }
}

async function readAll(input: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of input) {
    chunks.push(chunk);
    size += chunk.length;
    if (size > maxBytes) throw new CommandError(`standard input has more than ${maxBytes} bytes.`);
  }
  return Buffer.concat(chunks);
}

function nameOf(file: string): string {
  return file === '-' ? 'standard input' : file;
}
