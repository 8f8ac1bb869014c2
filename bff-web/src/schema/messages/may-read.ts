import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import { requireTopicPattern } from '@grapevine/shared/contracts/messages/topic-pattern.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { builder } from '../builder.ts';

const rules: FieldRules = { scope: operations.readPage.scope };

builder.queryField('mayRead', (t) =>
  t.boolean({
    description:
      'Whether the caller may read all topics that `topic` selects. A topic that it may not read looks like an empty one.',
    args: { topic: t.arg.string({ required: true, description: 'A name, or a prefix followed by `*`.' }) },
    extensions: { ...rules },
    resolve: (_root, { topic }, { caller }) =>
      topicAccess(caller.identity, 'messages:read')
        .within([requireTopicPattern(topic)])
        .patterns.includes(topic),
  }),
);
