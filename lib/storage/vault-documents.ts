/**
 * Matches every document, signature and public key in a vault, but no dump, identity or chain file: those are compressed.
 * Steps that judge the whole vault read by this, so that a new kind of document needs no new permission.
 */
export const DOCUMENTS = ['*.json', '*.sig', '*.pem'] as const;
