import {
  defineNote,
  defineNoteFamily,
  FLAG,
  flagWrittenAs,
  joinedBy,
  type Note,
  NUMBER,
  oneOf,
  TEXT,
  TIME,
} from './define.ts';

// The notes that only the recovery of one ledger has.

// Canton and Splice

/** By node: how far its participant has caught up, as one text. It is only compared with a later one. */
export const CATCH_UP_PROGRESS = defineNoteFamily('events ', TEXT);

/** By node: when that progress last changed, in milliseconds since 1970. */
export const CATCH_UP_CHANGED_AT_MS = defineNoteFamily('events seen ', NUMBER);

/** By node: the run has restarted it to get an event from an idle ledger. */
export const RESTARTED_WHEN_IDLE = defineNoteFamily('idle ', FLAG);

/** By node: why the readiness of its app is not known. Empty after a check that could tell. */
export const READINESS_PROBLEM = defineNoteFamily('readiness unchecked ', TEXT);

/** The node's app has answered this runner. */
export const APP_ANSWERED: Note<true, [node: string, runner: string]> = {
  toKey: (node, runner) => `app of ${node} answered ${runner}`,
  format: FLAG,
};

interface Attempts {
  readonly count: number;
  /** The time of the first, in milliseconds since 1970. Undefined only if the text is malformed. */
  readonly since: number | undefined;
}

/** By node: the attempts to reach its app. */
export const READINESS_ATTEMPTS = defineNoteFamily<Attempts>('readiness attempts ', {
  write: ({ count, since }) => `${count} ${since}`,
  read: (text) => {
    const [count = 0, since] = text.split(' ').map(Number);
    return { count, since };
  },
});

// Chains

/** The path at which the node's key file was last seen. */
export const SEEN_KEY_FILE = defineNote('key file', TEXT);

// Lightning

/** Whether the node's files were written to close its channels, or to keep them. */
export const FILES_FOR_CLOSING = defineNote('files for closing', oneOf(true, false));

/** The options of lightningd that lead to its folder and its config. */
export const LIGHTNINGD_ARGS = defineNote('args', joinedBy('\n'));

/** The folder in which the old node had its spools. */
export const SPOOLS_FOLDER = defineNote('spools', TEXT);

/** The first block that the on-chain wallet needs. */
export const WALLET_FIRST_BLOCK = defineNote('firstBlock', NUMBER);

/** The lease with which the restored node has locked the old one out. */
export const REPLICA_LEASE = defineNote('lease', NUMBER);

/** Set once the peers were asked to close the channels. */
export const CLOSING_ASKED = defineNote('closing', flagWrittenAs('asked'));

// MultiChain

/** Set until the import. A new wallet may have the only key already, but not the subscriptions. */
export const NEW_WALLET = defineNote('new wallet', FLAG);

/** The height of the chain when mining was resumed. */
export const MINING_RESUMED_HEIGHT = defineNote('height', NUMBER);

export const MINING_RESUMED_AT = defineNote('resumedAt', TIME);
