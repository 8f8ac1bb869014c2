import { z } from 'zod';

/**
 * Advisories that have no fix and that no input reaches, by their id. Remove an entry when the fix is installed.
 */
const exceptions: Readonly<Record<string, string>> = {
  'GHSA-vfj7-8cjw-p6xm':
    'braces exhausts the stack on deeply nested patterns. http-proxy-middleware calls it only for the option ' +
    'pathFilter, which the gateway does not set.',
};

const failingSeverities = ['high', 'critical'];

const advisorySchema = z.object({ name: z.string(), title: z.string(), url: z.string(), severity: z.string() });
/** `via` has the advisories of the package itself, and the names of its vulnerable dependencies. */
const reportSchema = z.object({
  vulnerabilities: z.record(z.string(), z.object({ via: z.array(z.union([advisorySchema, z.string()])) })),
});

/**
 * Returns one line for each advisory of high or critical severity in the output of `npm audit --json` that has no
 * exception. Throws if the output is no report, as when the registry has refused the request.
 */
export function openAdvisories(output: string): string[] {
  const report = reportSchema.safeParse(JSON.parse(output));
  if (!report.success) throw new Error(`npm audit made no report:\n${output}`);
  return Object.values(report.data.vulnerabilities)
    .flatMap(({ via }) => via.filter((cause) => typeof cause !== 'string'))
    .filter(({ severity }) => failingSeverities.includes(severity))
    .filter(({ url }) => !Object.keys(exceptions).some((id) => url.endsWith(`/${id}`)))
    .map(({ name, severity, title, url }) => `${name} (${severity}): ${title} ${url}`);
}
