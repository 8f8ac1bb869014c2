/** The topics of the application. `server/config.ts` says who may use them. */
import { topicSegment, type User } from 'grapevine/client';

/** Everyone who is online is present here. */
export const teamTopic = 'team';

export const roomTopic = (room: string) => `rooms/${topicSegment(room)}`;

/** For each room, how far the user has read. */
export const readTopic = (user: User) => `users/${topicSegment(user.id)}/read`;

/** The rooms of a user, according to the sign-in provider. */
export function roomsOf({ claims }: User): readonly string[] {
  return Array.isArray(claims['rooms']) ? claims['rooms'] : [];
}
