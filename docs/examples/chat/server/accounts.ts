/** The gateway puts this name before the subjects of the provider: `demo:designer`. */
export const issuerName = 'demo';

/** The claims of the demo accounts, by subject. */
export const accounts = new Map([
  ['designer', { role: 'member', rooms: ['general', 'design'] }],
  ['developer', { role: 'member', rooms: ['general', 'engineering'] }],
  ['moderator', { role: 'moderator', rooms: ['general', 'design', 'engineering'] }],
]);
