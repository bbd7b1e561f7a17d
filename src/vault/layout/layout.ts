/** The keys of all objects in a vault, version 1. `spec/formats/vault-v1.md` specifies them. */

import { MAX_SEQ } from '#core/names.ts';

const padToEightDigits = (n: number): string => String(n).padStart(8, '0');

export const getNumberedKey = (prefix: string, n: number): string => `${prefix}${padToEightDigits(n)}.json`;

export const FORMAT_KEY = 'format.json';

/** The folder of a key, ending in `/`. */
export const getFolder = (key: string): string => key.slice(0, key.lastIndexOf('/') + 1);

export const getPublicKeyObjectKey = (fingerprint: string): string => `keys/${fingerprint}.pem`;
/** `endorser`'s signature over the bytes of `keys/<fingerprint>.pem`. */
export const getEndorsementKey = (fingerprint: string, endorser: string): string =>
  `keys/${fingerprint}.endorsed-by-${endorser}.sig`;

/** The two keys in an endorsement's name: the endorsed one and the endorser's. Undefined for any other name. */
export function parseEndorsementKey(key: string): { readonly fingerprint: string; readonly by: string } | undefined {
  const [, fingerprint, by] = /^keys\/([0-9a-f]{64})\.endorsed-by-([0-9a-f]{64})\.sig$/.exec(key) ?? [];
  return fingerprint === undefined || by === undefined ? undefined : { fingerprint, by };
}

/** One attempt at a slot. */
export interface Attempt {
  readonly node: string;
  readonly slot: string;
  readonly fence: number;
}

export const getSlotRunsPrefix = (node: string, slot: string): string => `sets/${node}/runs/${slot}/`;
export const getAttemptPrefix = (node: string, slot: string, fence: number): string =>
  `${getSlotRunsPrefix(node, slot)}${fence}/`;
export const getReceiptKey = (run: Attempt, component: string, half: 'start' | 'end'): string =>
  `${getAttemptPrefix(run.node, run.slot, run.fence)}receipts/${component}.${half}.json`;

/** Files of the task that dumps one component: numbered heartbeats, and a result. */
export const getTaskPrefix = (run: Attempt, component: string): string =>
  `${getAttemptPrefix(run.node, run.slot, run.fence)}tasks/${component}/`;
export const getHeartbeatKey = (run: Attempt, component: string, heartbeatNumber: number): string =>
  getNumberedKey(getTaskPrefix(run, component), heartbeatNumber);
export const getTaskResultKey = (run: Attempt, component: string): string =>
  `${getTaskPrefix(run, component)}result.json`;

/** Chunks of artifacts, which sets share. They are outside `runs`, so that they do not expire with the first set. */
export const getChunksPrefix = (node: string): string => `sets/${node}/pieces/`;
export const getChunkKey = (run: Attempt, name: string): string =>
  `${getChunksPrefix(run.node)}${run.slot}/${run.fence}/${name}`;

/** Only in a second vault: says where the copy of a component's snapshot is. */
export const getSnapshotCopyKey = (run: Attempt, component: string): string =>
  `${getAttemptPrefix(run.node, run.slot, run.fence)}copies/${component}.json`;

export const getManifestsPrefix = (node: string): string => `sets/${node}/manifests/`;
export const getManifestKey = (node: string, seq: number): string => getNumberedKey(getManifestsPrefix(node), seq);
export const getTombstoneKey = (node: string, seq: number): string => getNumberedKey(getTombstonesPrefix(node), seq);
/** A document's signature is stored next to it. Its name has the digest of the signed bytes. */
export const getSignatureKey = (documentKey: string, digest: string): string =>
  documentKey.replace(/\.json$/, `-${digest}.sig`);

export const getTombstonesPrefix = (node: string): string => `sets/${node}/tombstones/`;

/** A chain's history. It is separate from the sets, because members get it. */
export const getChainPrefix = (node: string): string => `chain/${node}/`;
export const getChainFileKey = (node: string, name: string): string => `${getChainPrefix(node)}${name}`;
/** `fileNamePrefix` is the name of the record's chain file. A shorter name is a prefix for listings. */
export const getRecordsPrefix = (node: string, fileNamePrefix = ''): string =>
  `${getChainPrefix(node)}records/${fileNamePrefix}`;
export const getRecordKey = (node: string, chainFileName: string): string =>
  `${getRecordsPrefix(node, chainFileName)}.json`;

/** The first and the last block in the name of a chain's file, or of its record. Undefined for any other key. */
export function parseBlockRange(key: string): readonly [from: number, to: number] | undefined {
  const [, from, to] = /-block-(\d+)-(\d+)(?:-\d+)?\.rlp[^/]*$/.exec(key) ?? [];
  return from === undefined ? undefined : [Number(from), Number(to)];
}

export const getChainManifestsPrefix = (node: string): string => `${getChainPrefix(node)}manifests/`;
export const getChainManifestKey = (node: string, seq: number): string =>
  getNumberedKey(getChainManifestsPrefix(node), seq);
export const getChainRunsPrefix = (node: string, slot: string): string => `${getChainPrefix(node)}runs/${slot}/`;
/** Key of the document that records up to which block an attempt exports, as agreed by the validators beforehand. */
export const getAgreementKey = (run: Attempt): string =>
  `${getChainRunsPrefix(run.node, run.slot)}${run.fence}/agreement.json`;
/** The validators after a block, or the findings in the headers up to it, by the rules of one genesis. */
export const getValidatorStateKey = (node: string, blockHash: string, rulesDigest: string): string =>
  `${getChainPrefix(node)}validators/${blockHash}_${rulesDigest.slice(0, 16)}.json`;
export const getGenesisPrefix = (node: string): string => `${getChainPrefix(node)}genesis/`;
export const getGenesisChecksPrefix = (node: string): string => `${getGenesisPrefix(node)}checks/`;
/** The digest is in the name for the same reason as in a config's. */
export const getGenesisKey = (node: string, version: number, digest: string): string =>
  `${getGenesisPrefix(node)}${padToEightDigits(version)}_${digest.slice(0, 16)}.json`;
/** Whether a key is that of a stored genesis or of its signature. */
export const isGenesisKey = (key: string): boolean =>
  /^chain\/[^/]+\/genesis\/\d{8}_[0-9a-f]{16}(\.json|-[0-9a-f]{64}\.sig)$/.test(key);

export const getLeasesPrefix = (node: string, slot?: string): string =>
  slot === undefined ? `leases/${node}/` : `leases/${node}/${slot}/`;
export const getLeaseKey = (node: string, slot: string, version: number): string =>
  getNumberedKey(getLeasesPrefix(node, slot), version);

export const getDrillsPrefix = (node: string): string => `drills/${node}/`;
export const getDrillKey = (node: string, n: number): string => getNumberedKey(getDrillsPrefix(node), n);

export const getEvidencePrefix = (node: string): string => `evidence/${node}/`;
/** The numbers count down, so that a listing starts with the newest record. A folder has at most 1,000 of them. */
export const getEvidenceKey = (node: string, n: number): string =>
  `${getEvidencePrefix(node)}${padToEightDigits(MAX_SEQ - n).replace(/\d{3}$/, '/$&')}.json`;
/** Undefined for any other key. */
export function parseEvidenceNumber(node: string, key: string): number | undefined {
  const n = MAX_SEQ - Number(key.slice(getEvidencePrefix(node).length).replaceAll(/\D/g, ''));
  return n > 0 && key === getEvidenceKey(node, n) ? n : undefined;
}

export const MAINTENANCE_PREFIX = 'maintenance/';
/** The numbers count down, so that a listing starts with the newest record. */
export const getMaintenanceKey = (n: number): string => getNumberedKey(MAINTENANCE_PREFIX, MAX_SEQ - n);

export const getSchedulesPrefix = (node: string): string => `schedules/${node}/`;
export const getScheduleKey = (node: string, n: number): string => getNumberedKey(getSchedulesPrefix(node), n);

export const REPORTS_PREFIX = 'reports/';

export const CONFIGS_PREFIX = 'configs/';
/** The digest is in the name, so that two vaults that have grown apart never have different bytes under one key. */
export const getConfigKey = (version: number, digest: string): string =>
  `${CONFIGS_PREFIX}${padToEightDigits(version)}_${digest.slice(0, 16)}.json`;
/** The version in the key of a stored config; undefined for any other key. */
export function parseConfigNumber(key: string): number | undefined {
  const digits = /^configs\/(\d{8})_[0-9a-f]{16}\.json$/.exec(key)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

export const getHoldsPrefix = (node: string): string => `holds/${node}/`;
export const getHoldKey = (node: string, n: number): string => getNumberedKey(getHoldsPrefix(node), n);

export const getTakeoversPrefix = (node: string): string => `takeovers/${node}/`;
export const getTakeoverKey = (node: string, n: number): string => getNumberedKey(getTakeoversPrefix(node), n);

export const getRollbacksPrefix = (node: string): string => `rollbacks/${node}/`;

/** Each folder below it has what one `catch-up` set aside, under the keys that the objects had. */
export const FORKS_PREFIX = 'forks/';

export const getRestoresPrefix = (node: string): string => `restores/${node}/`;
export const getRestoreKey = (node: string, n: number): string => getNumberedKey(getRestoresPrefix(node), n);

export const getSettingsPrefix = (node: string): string => `settings/${node}/`;
/** Version `n` of a chain's settings. */
export const getSettingsKey = (node: string, n: number): string => getNumberedKey(getSettingsPrefix(node), n);

export const getMembersPrefix = (member?: string): string => (member === undefined ? 'members/' : `members/${member}/`);
export const getMemberKey = (member: string, n: number): string => getNumberedKey(getMembersPrefix(member), n);
export const getDeliveriesPrefix = (member: string): string => `deliveries/${member}/`;
export const getDeliveryReceiptKey = (member: string, seq: number): string =>
  getNumberedKey(getDeliveriesPrefix(member), seq);
/**
 * Markers that this vault keeps about a destination that it cannot read. `begun`: this vault has started to deliver
 * there. `again`: a further delivery has continued there. `other`: another vault had delivered there first.
 */
export type DestinationMarker = 'begun' | 'again' | 'other';
/** `destinationId` is the first 16 hex digits of the SHA-256 of the destination's URL. */
export const getDestinationMarkerKey = (member: string, destinationId: string, marker: DestinationMarker): string =>
  `begun/${member}_${destinationId}_${marker}.json`;
export const getReadBacksPrefix = (member: string): string => `proofs/${member}/`;
/** The result of reading back a member's files once. */
export const getReadBackKey = (member: string, seq: number): string => getNumberedKey(getReadBacksPrefix(member), seq);

/** Prefix of the objects that record the changes to a Core Lightning node's database. */
export const getLightningPrefix = (node: string): string => `lightning/${node}/`;
export const getLightningKey = (node: string, n: number): string =>
  `${getLightningPrefix(node)}${padToEightDigits(n)}.entry`;

/** The key of a record that a ledger's own commands store. `name` is a path below the ledger's folder. */
export const getLedgerRecordKey = (ledger: string, name: string): string => `${ledgersPrefix}${ledger}/${name}`;
export const ledgersPrefix = 'ledgers/';

/** The number in a key that ends in `<number>.json` or `<number>.entry`; undefined for any other key. */
export function parseKeyNumber(key: string): number | undefined {
  const digits = /\/(\d{8})\.(?:json|entry)$/.exec(key)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

export const getAdoptionsPrefix = (node: string): string => `adoptions/${node}/`;
export const getAdoptionKey = (node: string, n: number, mark: string): string =>
  `${getAdoptionsPrefix(node)}${padToEightDigits(n)}.${mark}.json`;
