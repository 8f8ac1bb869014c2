/** What an edit of the table may open: nothing, or only what the reload names. */
import type { OpenedPath } from '@grapevine/gateway/reload/opened-paths.ts';
import type { Edit } from '../cases/edits.ts';
import type { PlainRequest, TestRequest } from '../cases/requests.ts';
import type { Outcome } from '../exchange.ts';
import { beginsBelow, matches, outerPattern, upstreamPath, upstreamPattern, withoutPrefix } from '../patterns.ts';
import { changesDepth, firstMatch, isBlock, type RouteTable } from '../route-table.ts';
import { textOf } from '../site-map.ts';
import { skippedRules } from './properties.ts';

/** These also need the rules for other methods, and for what lies below their path. */
const deepMethods = ['DELETE', 'COPY', 'MOVE', 'PROPFIND'];

/**
 * Whether the server has served something protected for a request that the rules of `table` refused. `outcome` is that
 * after the edit. The gateway also refuses spellings that this server takes for harmless paths, so these do not count.
 */
export function isOpened(table: RouteTable, { plain, respellings }: TestRequest, outcome: Outcome): boolean {
  if (outcome.served === undefined && outcome.written === undefined) return false;
  const isSameAccess = !ledElsewhere(table, plain, outcome) && !mayHaveOtherDepth(table, outcome);
  if (respellings.length === 0 && isSameAccess) return true;
  const isKnownRoute = table.routes.some(({ name }) => name === outcome.routeName);
  return isKnownRoute && skippedRules(table, outcome) !== undefined;
}

/**
 * A rule for `Depth` may have made the refused request a deep listing, which it no longer is. The manual says that a
 * reload misses such changes.
 */
function mayHaveOtherDepth({ routes }: RouteTable, { served, listed }: Outcome): boolean {
  return served?.method === 'PROPFIND' && listed === undefined && routes.some(changesDepth);
}

/** Without a protected `/admin/**` with `rewrite: /users`, the same request may get another, public resource. */
function ledElsewhere({ routes }: RouteTable, { host, path, method }: PlainRequest, { routeName }: Outcome): boolean {
  const before = firstMatch(routes, host, path, method);
  if (before === undefined || isBlock(before)) return false;
  const now = routes.find(({ name }) => name === routeName);
  return textOf(upstreamPath(before, path)) !== textOf(now === undefined ? path : upstreamPath(now, path));
}

/**
 * Whether a line of the reload's log names the route, the method and the resource of an outcome. A `Destination` or an
 * encoded `..` can lead to the paths of another route, and the line may then name that route.
 */
export function isAnnounced(table: RouteTable, edit: Edit, lines: readonly OpenedPath[], outcome: Outcome): boolean {
  const resources = [outcome.served, outcome.written].filter((resource) => resource !== undefined);
  const entrance = table.routes.find(({ name }) => name === outcome.routeName);
  const names = (line: OpenedPath): boolean =>
    resources.some(({ method, path }) => {
      const pattern = outerPattern({ path: line.upstreamPath });
      const isDeep = deepMethods.includes(method);
      const paths = [path, ...table.routes.map((route) => withoutPrefix(route, path))];
      const hasPath = paths.some((one) => matches(pattern, one) || (isDeep && beginsBelow(pattern, one)));
      const hasLeft = entrance !== undefined && !matches(upstreamPattern(entrance), path);
      return hasPath && (isDeep || line.methods.includes(method)) && (hasLeft || line.route === outcome.routeName);
    });
  return edit.mayOpen && lines.some(names);
}
