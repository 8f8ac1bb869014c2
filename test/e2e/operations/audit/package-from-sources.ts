/** For `node --import`: lets examples import the package without a build of it. */
import { registerHooks } from 'node:module';

const sources: Readonly<Record<string, string>> = {
  'grapevine/client': import.meta.resolve('../../../../client/src/connect.ts'),
  'grapevine/verifier': import.meta.resolve('../../../../bin/package/verifier.ts'),
};

registerHooks({ resolve: (specifier, context, next) => next(sources[specifier] ?? specifier, context) });
