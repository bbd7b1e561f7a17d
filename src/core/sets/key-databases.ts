// A database beside a node's can hold the only private keys of parties, as the Wallet Gateway's signing store does.

/** The note of a dump with the other databases on its server that have such a name, one a line. */
export const KEY_DATABASES_NOTE = 'keyDatabases';

/** For lower-case names, in JavaScript and in PostgreSQL. Such a database may have no table yet. */
export const KEY_DATABASE_NAME = '(^|[^a-z])(signing|keys|keystore|kms)([^a-z]|$)';
