/** Topic names are ASCII, so this is both characters and bytes. */
export const longestTopicName = 200;

/** The rule for topic names in words, for error messages. */
export const topicRule = `1 to ${longestTopicName} characters of A-Z a-z 0-9 . _ : / -`;

const character = '[A-Za-z0-9._:/-]';

const forms = {
  name: `${character}{1,${longestTopicName}}`,
  /** The beginning of a name, followed by `*`. */
  prefix: `${character}{0,${longestTopicName - 1}}\\*`,
  /** The topics `.` and `..` as segments of a path. */
  dots: '~\\.{1,2}',
};

export const topicName = new RegExp(`^${forms.name}$`);

/** Returns an expression that matches a topic name, or one of these other forms. */
export function topicNameOr(...others: ('prefix' | 'dots')[]): RegExp {
  return new RegExp(`^(${[forms.name, ...others.map((form) => forms[form])].join('|')})$`);
}
