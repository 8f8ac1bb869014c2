/**
 * An object that inherits nothing, because a header can be called `constructor`. V8 handles this class faster than
 * `Object.create(null)`.
 */
class Headers {
  [name: string]: string | string[];
}
Object.setPrototypeOf(Headers.prototype, null);
Reflect.deleteProperty(Headers.prototype, 'constructor');

/** Groups alternating names and values by name, in lower case. A repeated header becomes a list. */
export function headersByName(list: readonly string[]): Record<string, string | string[]> {
  const headers = new Headers();
  for (let index = 0; index < list.length; index += 2) {
    const name = (list[index] ?? '').toLowerCase();
    const value = list[index + 1] ?? '';
    const earlier = headers[name];
    if (Array.isArray(earlier)) earlier.push(value);
    else headers[name] = earlier === undefined ? value : [earlier, value];
  }
  return headers;
}
