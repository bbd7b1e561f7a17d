/** Limits of input. `docs/limits.md` lists them, and a test compares the two. */

const KIB = 2 ** 10;
const MIB = 2 ** 20;

export const MAX_CONFIG_BYTES = 4 * MIB;
/** Keys and values as written. This, not the file's size, bounds the parser's memory. */
export const MAX_CONFIG_VALUES = 150_000;
/** Keys and values after each alias is replaced by what it stands for. */
export const MAX_EXPANDED_CONFIG_VALUES = 500_000;
export const MAX_CONFIG_DEPTH = 32;

/** A genesis, a restore plan or another service's history. */
export const MAX_JSON_FILE_BYTES = 64 * MIB;
/** Code that walks JSON is recursive, so deeper input would overflow the stack. */
export const MAX_JSON_DEPTH = 100;
/** Public keys, age identities, secrets and settings. */
export const MAX_TEXT_FILE_BYTES = 1 * MIB;
/** A P-256 private key takes only 241 bytes in PEM. */
export const MAX_SIGNING_KEY_BYTES = 16 * KIB;
export const MAX_VAULT_DOCUMENT_BYTES = 4 * MIB;
/** An answer over HTTP, unless its client sets another limit. */
export const MAX_HTTP_RESPONSE_BYTES = 4 * MIB;
/** An answer of MultiChain, Core Lightning or Canton's Ledger API. */
export const MAX_NODE_RESPONSE_BYTES = 64 * MIB;

/** A statement of a dump, or a value that a position is read from. Other rows of a COPY are streamed. */
export const MAX_DUMP_STATEMENT_BYTES = 64 * MIB;
export const MAX_DUMP_STATEMENT_LINES = 500_000;

/** A full block of the smallest signed transactions has less than half of this. */
export const MAX_BLOCK_LIST_ITEMS = 500_000;
/** Each seal costs a key recovery. BFT networks stall long before they have this many validators. */
export const MAX_BLOCK_SEALS = 1000;
/** One record of an era archive, and all headers that still wait for their bodies. */
export const MAX_ERA_RECORD_BYTES = 32 * MIB;
/** Reading a tar archive stops after this many damaged files. */
export const MAX_DAMAGED_TAR_FILES = 100;
