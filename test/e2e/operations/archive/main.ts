/**
 * Shows that a history can outgrow the disks of its nodes: `--disk-megabytes 100 --history-megabytes 1000 --body-bytes
 * 8192 --nodes 2 --servers 3`. Each of the NATS servers stores the whole history. With `--s3`, the archive is in
 * SeaweedFS instead.
 */
import { parseArgs } from 'node:util';
import { outgrowDisk } from './outgrow-disk.ts';

const { values } = parseArgs({
  options: {
    'disk-megabytes': { type: 'string', default: '100' },
    'history-megabytes': { type: 'string', default: '1000' },
    'body-bytes': { type: 'string', default: '8192' },
    nodes: { type: 'string', default: '2' },
    servers: { type: 'string', default: '3' },
    s3: { type: 'boolean', default: false },
  },
});
const sizes = {
  diskBytes: Number(values['disk-megabytes']) * 1e6,
  historyBytes: Number(values['history-megabytes']) * 1e6,
  bodyBytes: Number(values['body-bytes']),
  nodes: Number(values.nodes),
  servers: values.s3 ? ('s3' as const) : Number(values.servers),
};
await outgrowDisk(sizes, (line) => console.log(line));
