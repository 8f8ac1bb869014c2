/**
 * The path below which a proxy serves the gateway, such as `/gv`; empty without one. Every URL of the console begins
 * with it.
 */
export const gatewayPath = location.pathname.replace(/\/console\/[^/]*$/, '');
