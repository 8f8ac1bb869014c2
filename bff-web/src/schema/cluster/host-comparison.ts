import type { HostCertificate } from '@grapevine/shared/health/certificate-problems.ts';
import type { Difference, Failure, HostFacts, Silence, Variant } from '@grapevine/shared/health/host-facts.ts';
import { builder } from '../builder.ts';

const FailureType = builder.objectRef<Failure>('FailedCheck').implement({
  description: 'Why one host does not reach a process.',
  fields: (t) => ({
    observer: t.exposeString('observer', { description: 'The host whose bff-web has made the check.' }),
    port: t.exposeInt('port'),
    kind: t.exposeString('kind', {
      description: '`refused`, `unreachable`, `stalled`, `large-packets` or `rejected`.',
    }),
    trouble: t.exposeString('trouble'),
  }),
});

const SilenceType = builder.objectRef<Silence>('SilentProcess').implement({
  description: 'A planned process that at least one host does not reach.',
  fields: (t) => ({
    url: t.exposeString('url'),
    reachedBy: t.exposeStringList('reachedBy', { description: 'The hosts to which it responds.' }),
    failures: t.expose('failures', { type: [FailureType] }),
  }),
});

const RejectedFileType = builder.objectRef<HostFacts['rejectedFiles'][number]>('RejectedFile').implement({
  description: 'A file that a running process cannot use, or that would stop its next start.',
  fields: (t) => ({
    host: t.exposeString('host'),
    path: t.exposeString('path'),
    flaw: t.exposeString('flaw', {
      description: '`missing`, `empty`, `unreadable`, `invalid` or `meant for another host`.',
    }),
  }),
});

const VariantType = builder.objectRef<Variant>('HostVariant').implement({
  description: 'Hosts on which a file or a setting is equal.',
  fields: (t) => ({
    hosts: t.exposeStringList('hosts'),
    path: t.exposeString('path'),
    ageSeconds: t.exposeFloat('ageSeconds', { description: 'The time since the file last changed on one of them.' }),
  }),
});

const DifferenceType = builder.objectRef<Difference>('HostDifference').implement({
  description: 'A file or a setting that differs between hosts, or a key that is being rotated.',
  fields: (t) => ({
    option: t.exposeString('option'),
    isSetting: t.exposeBoolean('isSetting', { description: 'False if the option names a file whose content differs.' }),
    state: t.exposeString('state', {
      description:
        '`spreading` just after a change, then `different`. If all hosts accept the keys of each other: `rotating`, then `unfinished`.',
    }),
    variants: t.expose('variants', { type: [VariantType], description: 'The most common one comes first.' }),
  }),
});

export const HostCertificateType = builder.objectRef<HostCertificate>('HostCertificate').implement({
  description: 'A certificate that a node or a BFF shows to others.',
  fields: (t) => ({
    host: t.exposeString('host'),
    option: t.exposeString('option', { description: 'The option that names its files.' }),
    expiresAt: t.field({ type: 'DateTime', resolve: ({ expiresAt }) => Date.parse(expiresAt) }),
  }),
});

export const HostComparisonType = builder.objectRef<HostFacts>('HostComparison').implement({
  description: 'What the hosts report about their files, and about each other.',
  fields: (t) => ({
    observer: t.exposeString('observer', { description: 'The host of the bff-web that responds.' }),
    silences: t.expose('silences', { type: [SilenceType] }),
    rejectedFiles: t.expose('rejectedFiles', { type: [RejectedFileType] }),
    differences: t.expose('differences', { type: [DifferenceType] }),
    unchecked: t.exposeStringList('unchecked', { description: 'Sentences about checks that have failed.' }),
    notes: t.exposeStringList('notes', { description: 'Sentences about checks that a process does not offer.' }),
  }),
});
