/** What verifying backups reads in either vault: documents and signatures, but no dump, identity or chain file. */
export const BACKUP_DOCUMENTS = [
  'format.json',
  'keys/*',
  'sets/*/manifests/*',
  'sets/*/tombstones/*',
  'sets/*/receipts/*',
  'sets/*/copies/*',
  'sets/*.snapshot.json',
  'sets/*.pieces.json',
  'chain/*.json',
  'chain/*.sig',
] as const;

/** What a report reads in the first vault. */
export const REPORT_READS = [
  ...BACKUP_DOCUMENTS,
  'leases/*',
  'holds/*',
  'drills/*',
  'settings/*',
  'restores/*',
  'takeovers/*',
  'rollbacks/*',
  'members/*',
  'deliveries/*',
  'proofs/*',
  'begun/*',
  'reports/*',
  'ledgers/*.json',
  'ledgers/*.sig',
] as const;
