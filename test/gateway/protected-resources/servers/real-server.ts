import type { SiteFolder } from './site-folder.ts';

/**
 * A server with the sites and paths of the site map. It says in the headers of its responses what it did:
 *
 * - `X-Served-Site` and `X-Served-Method`: the site that it chose, and the method that it carried out.
 * - `X-Served-Path`: the path by its own router or file system. It counts only with a status of 2xx.
 * - `X-Served-Destination`: the target of a COPY or MOVE, if the server has no `folder`.
 * - `X-Served-Depth`: the `Depth` that it got, if it supports PROPFIND.
 * - `X-Served-Route`: the request's `X-Route`.
 * - `X-Served-User`: every value that a CGI program could take for the user's header. Only Express reports it.
 * - `X-Served-From-Body`: the first line of a request for which it took the body. Only `http.server` reports it.
 */
export interface RealServer extends AsyncDisposable {
  readonly name: string;
  readonly port: number;
  /** The files that its requests change. */
  readonly folder?: SiteFolder;
}
