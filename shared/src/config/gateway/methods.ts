/** The methods of a route that names no methods. */
export const usualMethods = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'] as const;

/** The methods of WebDAV and CalDAV. */
export const webDavMethods = 'PROPFIND PROPPATCH MKCOL MKCALENDAR COPY MOVE LOCK UNLOCK REPORT'.split(' ');
/**
 * A route accepts these methods only if its `methods` name them. Subversion commits with MERGE, and OData uses it like
 * PATCH.
 */
const additionalMethods = [...webDavMethods, 'MERGE', 'SEARCH', 'QUERY', 'PURGE'];
export const allMethods: readonly string[] = [...usualMethods, ...additionalMethods];
