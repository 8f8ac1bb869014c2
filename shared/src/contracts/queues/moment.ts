/** Times that people and programs write as text. */

const zone = /(?:Z|(?:[+-]00:?00 )?(?:GMT|UTC)|(?:GMT|UTC)?[+-]\d\d:?\d\d)$/i;
const timeOfDay = /(?:(?<=\d)T|\b)\d\d?:\d\d(?::\d\d(?:\.\d+)?)?(?: ?[ap]m)?/i;
const weekday = /^(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*/i;
const monthNames = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
/** With spaces between the parts. In the last form, the day is too large for a month. */
const dateForms = [
  /^(?<year>\d{4}|\+\d{6}) (?<month>\d\d?|[a-z]+) (?<day>\d\d?)$/,
  /^(?<day>\d\d?) (?<month>[a-z]+) (?<year>\d{4})$/,
  /^(?<month>[a-z]+) (?<day>\d\d?) (?<year>\d{4})$/,
  /^(?<month>\d\d?) (?<day>1[3-9]|[23]\d) (?<year>\d{4})$/,
];

/**
 * Whether the text names exactly one moment, which `Date.parse` returns: it has a zone, and a date whose year, month
 * and day cannot be mistaken for each other. A date alone in ISO 8601 means midnight in UTC. `Date.parse` by itself
 * skips unknown words, guesses the order of numbers, and takes 30 February for a day in March.
 */
export function isMoment(text: string): boolean {
  if (Number.isNaN(Date.parse(text))) return false;
  if (/^\d{4}-\d\d-\d\d$/.test(text)) return isDate(text);
  // Without a time of day, the end of 5 Mar 2040 -0100 is not read as an offset.
  const hasZone = zone.test(text) && (timeOfDay.test(text.replace(zone, '')) || /Z$|GMT|UTC/i.test(text));
  return hasZone && isDate(text.replace(zone, '').replace(timeOfDay, ' ').replace(weekday, ''));
}

function isDate(text: string): boolean {
  const parts = text
    .toLowerCase()
    .replace(/[\s,./-]+/g, ' ')
    .trim();
  const { year, month, day } = dateForms.map((form) => form.exec(parts)?.groups).find(Boolean) ?? {};
  if (month === undefined) return false;
  const monthIndex = /\d/.test(month) ? Number(month) - 1 : monthNames.indexOf(month.slice(0, 3));
  return new Date(Date.UTC(Number(year), monthIndex, Number(day))).getUTCMonth() === monthIndex;
}
