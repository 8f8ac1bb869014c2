import type { UnfinishedWork } from '../../../retention/unfinished-work.ts';
import type { GroupTopics } from '../../core/groups/groups.ts';
import { compareTokens } from '../../core/records/records.ts';
import { CheckedWork, type CheckedWorkParts } from './checked-work.ts';

export interface ToldWorkParts extends CheckedWorkParts {
  /** The groups that this node knows. */
  ownGroups(): readonly GroupTopics[];
}

/**
 * `CheckedWork` for a node that has no space to copy what the voters have. The voters report their groups instead. The
 * node treats every message as a job if the message's topic has a group or a replay that the node does not know.
 */
export function toldWork({ work, ownGroups, survey, ...parts }: ToldWorkParts): UnfinishedWork {
  let unknownTopics = new Set<string>();
  return new CheckedWork({
    ...parts,
    work: {
      get isKnown() {
        return work.isKnown;
      },
      isNeeded: (topic, message) => unknownTopics.has(topic) || work.isNeeded(topic, message),
      expire: (messages) => work.expire(messages),
    },
    async survey() {
      const { vectors, needed, groups = [] } = await survey();
      const own = new Map(ownGroups().map((group) => [group.name, group]));
      const told = groups.flatMap((group) => newTopicsOf(group, own.get(group.name)));
      // If no majority has responded, a group may be missing, so the topics from earlier surveys stay.
      unknownTopics = new Set(vectors.length >= needed ? told : [...unknownTopics, ...told]);
      return { vectors, needed };
    },
  });
}

function newTopicsOf(told: GroupTopics, own: GroupTopics | undefined): readonly string[] {
  if (own === undefined || compareTokens(told.replay, own.replay) > 0) return told.topics;
  return told.topics.filter((topic) => !own.topics.includes(topic));
}
