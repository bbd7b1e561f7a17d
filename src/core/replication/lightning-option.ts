/**
 * A flag of lightningd that only our plugin defines. lightningd refuses an unknown option before it opens its database,
 * so with this line in its config it cannot start without the plugin.
 */
export const REQUIRED_OPTION = 'ledgerhold-plugin-required';
