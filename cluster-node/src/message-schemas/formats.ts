import { isIPv4, isIPv6 } from 'node:net';
import { domainToASCII, domainToUnicode } from 'node:url';

/**
 * The formats of texts that nodes check, all in linear time. Patterns that can match long texts repeat only single
 * characters: JavaScript's engine needs memory for each repetition of a group.
 */
export const textFormats: ReadonlyMap<string, (text: string) => boolean> = new Map(
  Object.entries({
    'date-time': (text) => /^.{10}t/i.test(text) && isDate(text.slice(0, 10)) && isTime(text.slice(11)),
    date: isDate,
    time: isTime,
    duration: (text) => duration.test(text),
    email: isEmail,
    hostname: isHostname,
    ipv4: isIPv4,
    ipv6: isIPv6Address,
    uri: (text) => scheme.test(text) && isUriReference(text),
    'uri-reference': isUriReference,
    uuid: (text) => /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text),
    'json-pointer': (text) => /^(?:\/|$)/.test(text) && !/~(?![01])/.test(text),
    // The next three formats come from OpenAPI: `byte` is Base64, and `binary` and `password` allow every text.
    byte: (text) => text.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(text),
    binary: () => true,
    password: () => true,
  } satisfies Record<string, (text: string) => boolean>),
);

/** OpenAPI's formats of numbers. */
export const numberFormats: ReadonlyMap<string, (number: number) => boolean> = new Map(
  Object.entries({
    int32: (number) => Number.isInteger(number) && number >= -(2 ** 31) && number < 2 ** 31,
    // The largest int64, 2^63 - 1, is parsed as 2^63.
    int64: (number) => Number.isInteger(number) && Math.abs(number) <= 2 ** 63,
    float: () => true,
    double: () => true,
  } satisfies Record<string, (number: number) => boolean>),
);

/** RFC 3339, section 5.6. */
function isDate(text: string): boolean {
  // With another month, `Date` would guess another order of the numbers, and use the local time zone.
  if (!/^\d{4}-(?:0[1-9]|1[0-2])-\d\d$/.test(text)) return false;
  // A day after the end of its month moves into the next month.
  return new Date(text).getUTCDate() === Number(text.slice(8));
}

/** RFC 3339, section 5.6. A leap second ends a day in UTC. */
function isTime(text: string): boolean {
  const parts = /^([01]\d|2[0-3]):([0-5]\d):([0-5]\d|60)(?:\.\d+)?(?:z|([+-])([01]\d|2[0-3]):([0-5]\d))$/i.exec(text);
  if (parts === null) return false;
  const [, hour, minute, second, sign, offsetHour = 0, offsetMinute = 0] = parts;
  const offset = (sign === '-' ? -1 : 1) * (60 * Number(offsetHour) + Number(offsetMinute));
  return second !== '60' || (60 * Number(hour) + Number(minute) - offset + 1) % (24 * 60) === 0;
}

/** RFC 3339, appendix A: no fractions, and no gaps between the units. */
const durationTime = String.raw`T(?:\d+H(?:\d+M(?:\d+S)?)?|\d+M(?:\d+S)?|\d+S)`;
const durationDate = String.raw`(?:\d+Y(?:\d+M(?:\d+D)?)?|\d+M(?:\d+D)?|\d+D)`;
const duration = new RegExp(String.raw`^P(?:${durationDate}(?:${durationTime})?|${durationTime}|\d+W)$`);

/** RFC 5321, section 4.1.2. */
function isEmail(text: string): boolean {
  const at = text.lastIndexOf('@');
  const local = text.slice(0, Math.max(at, 0));
  const domain = text.slice(at + 1);
  const isLocal = local.startsWith('"')
    ? /^"[ !#-[\]-~]*"$/.test(local.replace(/\\[ -~]/g, '_'))
    : /^[\w.!#$%&'*+/=?^`{|}~-]+$/.test(local) && !/^\.|\.\.|\.$/.test(local);
  if (!isLocal) return false;
  const [, version6, address] = /^\[(IPv6:)?(.*)\]$/i.exec(domain) ?? [];
  if (address === undefined) return isHostname(domain);
  return version6 === undefined ? isIPv4(address) : isIPv6Address(address);
}

/** RFC 1123, section 2.1. */
function isHostname(text: string): boolean {
  return text.length <= 253 && text.split('.').every(isLabel);
}

/** A label in Punycode (RFC 5891) must decode to a label that URLs allow. */
function isLabel(label: string): boolean {
  if (!/^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/i.test(label)) return false;
  if (!/^xn--/i.test(label)) return true;
  const decoded = domainToUnicode(label);
  return !/^xn--/i.test(decoded) && domainToASCII(decoded) === label.toLowerCase();
}

/** RFC 4291, section 2.2, which has no zones. */
function isIPv6Address(text: string): boolean {
  return text.length <= 45 && !text.includes('%') && isIPv6(text);
}

const scheme = /^[a-z][a-z\d+.-]*:/i;
/** What all parts of a URI allow: unreserved characters, sub-delimiters and escapes. */
const common = String.raw`\w.~!$&'()*+,;=%\-`;
const authority = new RegExp(String.raw`^(?:[${common}:]*@)?(?:\[([^\]]*)\]|[${common}]*)(?::\d*)?$`);
const futureAddress = new RegExp(String.raw`^v[\da-f]+\.[${common}:]+$`, 'i');
const pathAndRest = new RegExp(`^[${common}:@/?]*(?:#[${common}:@/?]*)?$`);

/** RFC 3986, section 4.1. */
function isUriReference(text: string): boolean {
  if (/%(?![\da-f]{2})/i.test(text)) return false;
  // Without a scheme, the first segment has no colon.
  if (!scheme.test(text) && /^[^/?#:]*:/.test(text)) return false;
  const [, host = '', rest = ''] = /^(?:\/\/([^/?#]*))?(.*)$/s.exec(text.replace(scheme, '')) ?? [];
  const [isAuthority, address] = authority.exec(host) ?? [];
  const isAddress = address === undefined || isIPv6Address(address) || futureAddress.test(address);
  return isAuthority !== undefined && isAddress && pathAndRest.test(rest);
}
