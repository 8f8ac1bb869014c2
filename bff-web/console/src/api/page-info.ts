/** Returns the cursor of the next page; undefined at the end, and while there is no page. */
export function nextCursor(info?: {
  readonly hasNextPage: boolean;
  readonly endCursor: string | null;
}): string | undefined {
  return info?.hasNextPage ? (info.endCursor ?? undefined) : undefined;
}

/** Like `nextCursor`, for a list that is read from its end. */
export function previousCursor(info?: {
  readonly hasPreviousPage: boolean;
  readonly startCursor: string | null;
}): string | undefined {
  return info?.hasPreviousPage ? (info.startCursor ?? undefined) : undefined;
}
