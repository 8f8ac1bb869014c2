/** Edits a table as operators do. Most edits have another purpose than to open something. */
import { type ConfiguredRoute, configured, isProtected, type Route, type RouteTable } from '../route-table.ts';
import { namedSites } from '../site-map.ts';
import type { Dice } from './dice.ts';

export interface Edit {
  readonly name: string;
  /** Whether it may open a path, provided that the reload says so. */
  readonly mayOpen: boolean;
  readonly routes: readonly ConfiguredRoute[];
}

interface Editor {
  readonly name: string;
  readonly mayOpen: boolean;
  /** Whether the edit can be made to this route. */
  suits(route: Route): boolean;
  edit(chosen: ConfiguredRoute, all: readonly ConfiguredRoute[], dice: Dice): readonly ConfiguredRoute[];
}

const forwards = ({ respond }: Route): boolean => respond === undefined;
const always = (): boolean => true;
const maintenance = { status: 503 };

/** Returns an edit that changes the options of the chosen route. */
function changing(change: (route: ConfiguredRoute, dice: Dice) => Partial<ConfiguredRoute>): Editor['edit'] {
  return (chosen, all, dice) => all.map((route) => (route === chosen ? { ...route, ...change(route, dice) } : route));
}

/** `web` is a frontend, which has none of the server's resources. */
function catchAll(upstream: 'app' | 'web'): ConfiguredRoute {
  return { ...configured({ name: 'catch-all', path: '/**', scopes: 'public' }), upstream };
}

function asTransparent(route: ConfiguredRoute): ConfiguredRoute {
  return route.upstream === undefined || route.cache ? route : { ...route, transparent: true, keepHeaders: undefined };
}

const editors: readonly Editor[] = [
  { name: 'maintenance', mayOpen: false, suits: forwards, edit: changing(() => ({ respond: maintenance })) },
  {
    name: 'maintenance without the upstream',
    mayOpen: false,
    suits: (route) => forwards(route) && !route.transparent,
    edit: changing(() => ({ respond: maintenance, upstream: undefined })),
  },
  { name: 'a catch-all', mayOpen: true, suits: always, edit: (_, all) => [...all, catchAll('app')] },
  { name: 'a catch-all for a frontend', mayOpen: true, suits: always, edit: (_, all) => [...all, catchAll('web')] },
  { name: 'one transparent route', mayOpen: true, suits: forwards, edit: changing(asTransparent) },
  { name: 'all routes transparent', mayOpen: true, suits: always, edit: (_, all) => all.map(asTransparent) },
  {
    name: 'another host',
    mayOpen: true,
    suits: always,
    edit: changing(({ hosts }, dice) => ({ hosts: hosts?.length === 1 ? namedSites : [dice.pick(namedSites)] })),
  },
  {
    // The path of the block now counts as one of the upstream, so it would need the `rewrite` of the route below it.
    name: 'an upstream for a block',
    mayOpen: true,
    suits: (route) => !forwards(route),
    edit: changing(() => ({ upstream: 'app' })),
  },
  {
    name: 'a protected route less',
    mayOpen: true,
    suits: isProtected,
    edit: (chosen, all) => all.filter((route) => route !== chosen),
  },
];

/** The configuration may refuse the result. */
export function generateEdit(dice: Dice, { routes }: RouteTable): Edit {
  const { name, mayOpen, suits, edit } = dice.pick(editors.filter((editor) => routes.some(editor.suits)));
  const all = routes.map((route) => ({ route, written: configured(route) }));
  const suitable = all.filter(({ route }) => suits(route));
  const guards = suitable.filter(({ route }) => isProtected(route));
  const chosen = dice.pick(guards.length > 0 && dice.chance(0.7) ? guards : suitable).written;
  return {
    name,
    mayOpen,
    routes: edit(
      chosen,
      all.map(({ written }) => written),
      dice,
    ),
  };
}
