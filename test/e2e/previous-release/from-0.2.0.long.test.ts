import { testRollingUpgrade } from './rolling-upgrade.ts';

/** This release has no presence, so a signal fails where the BFF or all nodes are old. */
const oldBff = 'GRAPHQL_VALIDATION_FAILED';

testRollingUpgrade('0.2.0', [oldBff, oldBff, undefined, undefined, undefined, 'UNAVAILABLE', oldBff]);
