/**
 * The path below which a proxy serves the gateway, such as `/gv`; empty without such a proxy. Every URL of the console
 * begins with this path.
 */
export const gatewayPath = location.pathname.replace(/\/console\/[^/]*$/, '');
