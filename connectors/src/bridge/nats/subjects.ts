import { UnsupportedMessage } from '../outgoing/target.ts';

/** Returns the subject of the copies of a topic. Throws `UnsupportedMessage` if the topic makes no valid subject. */
export function subjectOf(template: string, topic: string): string {
  const subject = fill(template, topic);
  if (hasEmptyPart(subject)) throw new UnsupportedMessage(`${subject} is not a subject: a part is empty`);
  return subject;
}

/**
 * Returns the subjects with which a stream takes the copies of these topics and patterns. The wildcard `>` stands only
 * for whole parts at the end, and alone it would match the server's own subjects too. Patterns such as `orders-*` and
 * `*` therefore have no subject: each of their topics needs a separate subject.
 */
export function subjectsFor(template: string, topics: readonly string[]): string[] {
  const subjects = new Set(topics.map((topic) => fill(template, topic.replace(/\*$/, '>'))));
  const valid = [...subjects].filter((subject) => /^[^>]+(\.>)?$/.test(subject) && !hasEmptyPart(subject));
  // Servers refuse subjects that overlap.
  return valid.filter((subject) => !valid.some((other) => other !== subject && covers(other, subject)));
}

/** Whether a subject with wildcards matches everything that another subject matches. */
export function covers(filter: string, subject: string): boolean {
  const wanted = filter.split('.');
  const found = subject.split('.');
  const isOpen = wanted.at(-1) === '>';
  if (isOpen ? found.length < wanted.length : found.length !== wanted.length) return false;
  return wanted.every((part, i) => part === '>' || part === found[i] || (part === '*' && found[i] !== '>'));
}

function fill(template: string, topic: string): string {
  return template.replaceAll('{topic}', topic.replaceAll('/', '.'));
}

function hasEmptyPart(subject: string): boolean {
  return subject.split('.').includes('');
}
