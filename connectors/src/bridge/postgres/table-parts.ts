/** SQL for the table `$1` with its partitions and its children by inheritance, at every depth: `parts (relid)`. */
export const withParts = `WITH RECURSIVE parts (relid) AS (
    SELECT $1::regclass UNION SELECT inhrelid::regclass FROM pg_inherits JOIN parts ON inhparent = relid
  )`;
