import { InvalidArgumentError } from 'commander';

/** Parses one occurrence of `--header name=value`, and adds it to the earlier headers. */
export function addHeader(text: string, headers: Readonly<Record<string, string>> = {}): Record<string, string> {
  const [, name, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
  if (name === undefined || value === undefined) throw new InvalidArgumentError('Expected name=value.');
  return { ...headers, [name]: value };
}
