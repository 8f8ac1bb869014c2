/** How much of a job a table shows. A reason can be a stack trace. The page of the job has the rest. */
export const shownCharacters = { body: 60, reason: 200, key: 40 };
