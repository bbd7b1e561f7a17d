/** The keys of all objects in a vault, version 1. `docs/formats/vault-v1.md` specifies them. */

const pad = (n: number): string => String(n).padStart(8, '0');

export const FORMAT_KEY = 'format.json';

export const publicKeyKey = (fingerprint: string): string => `keys/${fingerprint}.pem`;
/** `endorser`'s signature over the bytes of `keys/<fingerprint>.pem`. */
export const endorsementKey = (fingerprint: string, endorser: string): string =>
  `keys/${fingerprint}.endorsed-by-${endorser}.sig`;

/** The two keys in an endorsement's name: the endorsed one and the endorser's. Undefined for any other name. */
export function endorsementsIn(key: string): { readonly fingerprint: string; readonly by: string } | undefined {
  const [, fingerprint, by] = /^keys\/([0-9a-f]{64})\.endorsed-by-([0-9a-f]{64})\.sig$/.exec(key) ?? [];
  return fingerprint === undefined || by === undefined ? undefined : { fingerprint, by };
}

export const runsPrefix = (node: string, slot: string): string => `sets/${node}/runs/${slot}/`;
export const runPrefix = (node: string, slot: string, fence: number): string => `${runsPrefix(node, slot)}${fence}/`;
export const receiptKey = (
  run: { readonly node: string; readonly slot: string; readonly fence: number },
  component: string,
  half: 'start' | 'end',
): string => `${runPrefix(run.node, run.slot, run.fence)}receipts/${component}.${half}.json`;

/** Files of the task that dumps one component: numbered heartbeats, and a result. */
export const taskPrefix = (run: { node: string; slot: string; fence: number }, component: string): string =>
  `${runPrefix(run.node, run.slot, run.fence)}tasks/${component}/`;
export const heartbeatKey = (
  run: { node: string; slot: string; fence: number },
  component: string,
  n: number,
): string => `${taskPrefix(run, component)}${pad(n)}.json`;
export const taskResultKey = (run: { node: string; slot: string; fence: number }, component: string): string =>
  `${taskPrefix(run, component)}result.json`;

/** Pieces of artifacts, which sets share. They are outside `runs`, so that they do not expire with the first set. */
export const piecesPrefix = (node: string): string => `sets/${node}/pieces/`;
export const pieceKey = (run: { node: string; slot: string; fence: number }, name: string): string =>
  `${piecesPrefix(run.node)}${run.slot}/${run.fence}/${name}`;

/** Only in a second vault: says where the copy of a component's snapshot is. */
export const copyKey = (run: { node: string; slot: string; fence: number }, component: string): string =>
  `${runPrefix(run.node, run.slot, run.fence)}copies/${component}.json`;

export const manifestsPrefix = (node: string): string => `sets/${node}/manifests/`;
export const manifestKey = (node: string, seq: number): string => `${manifestsPrefix(node)}${pad(seq)}.json`;
export const tombstoneKey = (node: string, seq: number): string => `sets/${node}/tombstones/${pad(seq)}.json`;
/** A document's signature lies beside it. Its name has the digest of the signed bytes. */
export const signatureKey = (documentKey: string, digest: string): string =>
  documentKey.replace(/\.json$/, `-${digest}.sig`);

export const tombstonesPrefix = (node: string): string => `sets/${node}/tombstones/`;

/** A chain's history. It is separate from the sets, because members get it. */
export const chainPrefix = (node: string): string => `chain/${node}/`;
export const chainFileKey = (node: string, name: string): string => `${chainPrefix(node)}${name}`;
/** `name` is the name of the record's chain file. A shorter name is a prefix for listings. */
export const recordsPrefix = (node: string, name = ''): string => `${chainPrefix(node)}records/${name}`;
export const recordKey = (node: string, name: string): string => `${recordsPrefix(node, name)}.json`;
export const chainManifestsPrefix = (node: string): string => `${chainPrefix(node)}manifests/`;
export const chainManifestKey = (node: string, seq: number): string => `${chainManifestsPrefix(node)}${pad(seq)}.json`;
export const chainRunsPrefix = (node: string, slot: string): string => `${chainPrefix(node)}runs/${slot}/`;
/** The end that an attempt agreed on before it read the first block. */
export const agreementKey = (run: { node: string; slot: string; fence: number }): string =>
  `${chainRunsPrefix(run.node, run.slot)}${run.fence}/agreement.json`;

export const leasesPrefix = (node: string, slot?: string): string =>
  slot === undefined ? `leases/${node}/` : `leases/${node}/${slot}/`;
export const leaseKey = (node: string, slot: string, version: number): string =>
  `${leasesPrefix(node, slot)}${pad(version)}.json`;

export const drillsPrefix = (node: string): string => `drills/${node}/`;
export const drillKey = (node: string, n: number): string => `${drillsPrefix(node)}${pad(n)}.json`;

export const holdsPrefix = (node: string): string => `holds/${node}/`;
export const holdKey = (node: string, n: number): string => `${holdsPrefix(node)}${pad(n)}.json`;

export const takeoversPrefix = (node: string): string => `takeovers/${node}/`;
export const takeoverKey = (node: string, n: number): string => `${takeoversPrefix(node)}${pad(n)}.json`;

export const restoresPrefix = (node: string): string => `restores/${node}/`;
export const restoreKey = (node: string, n: number): string => `${restoresPrefix(node)}${pad(n)}.json`;

export const settingsPrefix = (node: string): string => `settings/${node}/`;
/** Version `n` of a chain's settings. */
export const settingsKey = (node: string, n: number): string => `${settingsPrefix(node)}${pad(n)}.json`;

export const membersPrefix = (member?: string): string => (member === undefined ? 'members/' : `members/${member}/`);
export const memberKey = (member: string, n: number): string => `${membersPrefix(member)}${pad(n)}.json`;
export const deliveriesPrefix = (member: string): string => `deliveries/${member}/`;
export const deliveryKey = (member: string, seq: number): string => `${deliveriesPrefix(member)}${pad(seq)}.json`;
/**
 * What this vault remembers of a place that it may not read. `begun`: it has begun to fill it. `again`: another delivery
 * has gone on there. `other`: another vault had filled it before.
 */
export type PlaceMark = 'begun' | 'again' | 'other';
/** `place`: 16 digits of its URL's SHA-256. */
export const placeKey = (member: string, place: string, what: PlaceMark): string =>
  `begun/${member}_${place}_${what}.json`;
export const proofsPrefix = (member: string): string => `proofs/${member}/`;
/** The result of reading back a member's files once. */
export const proofKey = (member: string, seq: number): string => `${proofsPrefix(member)}${pad(seq)}.json`;

/** The changes of a Core Lightning node's database. */
export const lightningPrefix = (node: string): string => `lightning/${node}/`;
export const lightningKey = (node: string, n: number): string => `${lightningPrefix(node)}${pad(n)}.entry`;

/** What a ledger's own verbs keep. `name`: a path below the ledger's folder. */
export const ledgerKey = (ledger: string, name: string): string => `${ledgersPrefix}${ledger}/${name}`;
export const ledgersPrefix = 'ledgers/';

/** The number in a key that ends in `<number>.json` or `<number>.entry`; undefined for any other key. */
export function numberOf(key: string): number | undefined {
  const digits = /\/(\d{8})\.(?:json|entry)$/.exec(key)?.[1];
  return digits === undefined ? undefined : Number(digits);
}
