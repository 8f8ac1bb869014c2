import type { User } from 'grapevine/client';
import { useGrapevine, usePresence } from 'grapevine/react';
import { nameOf } from './person.tsx';
import { Problem, useAction } from './problem.tsx';
import { teamTopic } from './topics.ts';

/** Who is online. Moderators can ban them. */
export function Online({ user }: { user: User }) {
  const grapevine = useGrapevine();
  const { members, error: presenceError } = usePresence(teamTopic, {});
  const { run, error } = useAction();
  // Each tab is a member.
  const people = [...new Set(members.map(({ author }) => author))].sort();
  const mayBan = user.scopes.includes('cluster:revoke');

  function ban(subject: string) {
    if (confirm(`Ban ${nameOf(subject)}? This cannot be undone.`)) run(grapevine.revoke({ subject }));
  }

  return (
    <section className="online" aria-label="Online">
      <p>Online</p>
      <ul>
        {people.map((person) => (
          <li key={person}>
            {nameOf(person)}
            {mayBan && person !== user.id && (
              <button type="button" aria-label={`Ban ${nameOf(person)}`} onClick={() => ban(person)}>
                Ban
              </button>
            )}
          </li>
        ))}
      </ul>
      <Problem error={error ?? presenceError} />
    </section>
  );
}
