/**
 * Limits that clients can observe. These limits are part of the API: the gateway, the BFFs and the nodes apply the same
 * numbers.
 */
export const limits = {
  /**
   * Default limit for a message body, in bytes of UTF-8. Small entries share segments of up to 64 KiB; a larger entry
   * gets its own segment.
   */
  messageBodyBytes: 256 * 1024,
  /** Messages in one publish request: as many as one segment can hold. */
  publishBatch: 256,
  /** Longest pause of an import with `acks: 1` for a second replica, in milliseconds. */
  importPauseMs: 2_000,
  /** Items in one page; a page of full-size bodies stays below 26 MiB. */
  pageSize: 100,
  defaultPageSize: 20,
  /** The most messages that one count includes: more than a badge shows, and as much work for a node as a page. */
  countedMessages: 1_000,
  /** The highest count of unread messages. A badge has space for two digits, and `useUnread` stops there too. */
  unreadMessages: 99,
  /** Topics in one request for unread counts: the rooms of a long list. Each topic costs one call to a node. */
  unreadTopics: 100,
  /** Ids in one batch read: the URL stays below half of Node's 16 KiB header limit. */
  idsPerRead: 100,
  /**
   * Once the cluster has this many erased messages, end users can erase no more. Every node keeps a record of erased
   * messages in memory, about 300 bytes each: for ever, or for `node.pruneAfterSeconds`.
   */
  erasedForEndUsers: 2_000_000,
  /** Messages that one end user can erase, so that a few users cannot use up `erasedForEndUsers`. */
  erasedByEndUser: 20_000,
  /**
   * The shortest lease of a group. Workers extend a lease after a third of its time, and each extension is written to
   * the log.
   */
  minLeaseMs: 3_000,
  /** The longest lease of a group. The jobs of a worker that has died wait this long. */
  maxLeaseMs: 3_600_000,
  /** Nodes that one publish can wait for. */
  acks: 64,
  /** Longest wait for acks, or for a replica to reach a consistency token, in milliseconds. */
  waitMs: 30_000,
  /** Longest wait of a worker for jobs, in milliseconds: the gateway expects a response within 30 s. */
  leaseWaitMs: 25_000,
  /** Jobs in one request of a worker: more would hardly save time. */
  leasedJobs: 100,
  /**
   * Bytes of bodies and headers in the jobs of one response, and in a page by gRPC. Generated clients refuse responses
   * of more than 4 MiB unless they are told otherwise. The other fields of 100 messages have less than 1 MiB.
   */
  responseBytes: 3 * 1024 * 1024,
  /** Bytes of JSON in the messages of one read by an end user. A page ends early rather than exceed this limit. */
  endUserPageBytes: 4 * 1024 * 1024,
  /** Bytes of a GraphQL response to an end user: two such pages. */
  endUserResponseBytes: 8 * 1024 * 1024,
  /** Topics that one group reads. */
  groupTopics: 16,
  /** Messages that the workers of a group can have at the same time. A crash of the owner repeats these messages. */
  inFlight: 1_000,
  /** Jobs in one period of a rate limit. The owner of the group remembers the time of each job. */
  rateJobs: 100_000,
  /**
   * Longest period of a rate limit, in milliseconds. The count is in memory, and would rarely survive a longer period.
   */
  ratePeriodMs: 86_400_000,
  /** Highest `maxDepth` of a group. A node counts this many messages in about a second. */
  depth: 1_000_000,
  /** Attempts that a group can make before a message is treated as dead. */
  attempts: 1_000,
  /** Characters of the reason for which a job failed. Every node keeps the reason until the job is settled. */
  failureReason: 200,
  /**
   * Characters of the stack trace of a failed attempt: about 30 frames. Every node keeps the trace for as long as the
   * job.
   */
  failureStack: 4_000,
  /** Dead letters that one summary covers. A node reads this many small dead letters in a few seconds. */
  summarizedLetters: 100_000,
  /**
   * Bytes of JSON in the result of a job. Every node keeps the result for as long as the job, and 100 results share one
   * write.
   */
  resultBytes: 64 * 1024,
  /** Bytes of JSON in the progress of a job. The owner of its group keeps the progress in memory. */
  progressBytes: 1024,
  /**
   * Longest delay before a job is retried, in milliseconds: as long as the last delay in the schedule of Standard
   * Webhooks.
   */
  retryDelayMs: 86_400_000,
  /** Origins in one consistency token: bounds what a forged token can make a node allocate (22 bytes each). */
  tokenOrigins: 1024,
} as const;
