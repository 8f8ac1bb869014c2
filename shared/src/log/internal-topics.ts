/**
 * Topics in which nodes keep records for each other. Clients cannot read or write these topics. The bodies of these
 * records start with a byte that no text contains, so a message that a client published there through an older release
 * is never mistaken for a record.
 */
const prefix = '.grapevine/';
export const erasuresTopic = `${prefix}erasures`;
export const schemasTopic = `${prefix}schemas`;
export const queuesTopic = `${prefix}queues`;
export const newQueuesTopic = `${prefix}new-queues`;
export const plansTopic = `${prefix}plans`;
export const resultsTopic = `${prefix}results`;
export const revocationsTopic = `${prefix}revocations`;
export const closedLogsTopic = `${prefix}closed-logs`;

export function isInternalTopic(topic: string): boolean {
  return topic.startsWith(prefix);
}

/** First byte of every record. This byte never occurs in UTF-8. */
export const recordMark = 0xff;
