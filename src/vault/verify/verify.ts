import type { ChainRecord } from '../../core/chain/chain.ts';
import { ALWAYS_PROVED, type Checkpoint, type KnownLog } from '../../core/checkpoint.ts';
import type { Unit } from '../../core/members/delivery-proof.ts';
import { type NetworkName, NodeName, Seq, setId } from '../../core/names.ts';
import { type Finding, statusOf, violation } from '../../core/proof.ts';
import type { Trail } from '../../core/seen.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import type { Comparison } from '../../core/sets/positions.ts';
import { isSnapshot } from '../../core/snapshots/snapshots.ts';
import type { Vault } from '../../core/vault.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { type HistoryReport, type ProvenManifest, proveHistory } from '../chain/prove-history.ts';
import { newerFormats, readVaultFormat } from '../format.ts';
import { FORMAT_KEY, piecesPrefix, runPrefix } from '../layout.ts';
import { nodesIn, type StoredManifest } from '../manifests.ts';
import { type MemberReport, proveMembers, proveUndelivered, reachOfMembers } from '../members/prove-deliveries.ts';
import { type Known, type LogEntry, orFinding, proveLog } from '../prove-links.ts';
import { withPieces } from '../prove-pieces.ts';
import { proveSize, sizesUnder } from '../prove-size.ts';
import { proveReference } from '../sets/prove-reference.ts';
import { proveSet, type SetProof } from '../sets/prove-set.ts';
import { sideBySide } from '../side-by-side.ts';
import { type Trust, trustFrom } from '../trust.ts';
import { findForeign, vaultBelow } from '../uncited.ts';
import { claimedIn, type Limit, skippedIn, type Unread } from './limits.ts';
import { proveMembersSince } from './members-since.ts';
import { proveArtifact, proveParts } from './prove-parts.ts';
import { proveRecords } from './prove-records.ts';
import { noteSigners, proveDrills, proveKeys, proveLeases, proveRestores } from './prove-rest.ts';
import { proveUnsigned } from './prove-unsigned.ts';

export type Status = 'proven' | 'violated' | 'unknown';

export interface VerifyOptions {
  readonly vault: Vault;
  /** PEM, from outside the vault. Without any, no signature can be proved, and the result is `unknown` at best. */
  readonly publicKeys: readonly string[];
  readonly protocolNamed: (name: string) => Protocol;
  /** Ids of the sets to prove; absent: all. The manifests of their nodes are always proved. */
  readonly sets?: readonly string[];
  /** Proves only sets: no histories of chains, and nothing of members. */
  readonly setsAlone?: boolean;
  /** Proves only the newest set of each node and the newest chain files. Without sets, reads all files. */
  readonly newest?: boolean;
  /** `structure` does not read the artifacts' bytes. */
  readonly depth: 'structure' | 'bytes';
  /** False: ignores the files of chains, as for a member that takes none. */
  readonly chainFiles?: boolean;
  /** Reads a set's artifacts to their end and compares them with the receipts. Also proves their bytes. */
  readonly deep?: (proof: SetProof, manifest: StoredManifest) => Promise<{ findings: Finding[]; bytes: number }>;
  /** Reads every block of these files and returns what is wrong. */
  readonly deepChain?: (records: readonly ChainRecord[]) => Promise<Finding[]>;
  /** Digest of a manifest that the vault must have. Finds out whether newer manifests were removed. */
  readonly expectHead?: string;
  /** Reads only what came after this checkpoint. If that is not proven, the whole vault must be proved. */
  readonly known?: Known<Checkpoint>;
  /** The newest manifests of each log that `reached` leaves out. */
  readonly alwaysProved?: number;
  readonly onBytes?: (count: number, about: string) => void;
  readonly signal?: AbortSignal;
}

export interface SetReport {
  readonly set: string;
  readonly slot: string | undefined;
  readonly sealedAt: string | undefined;
  readonly status: Status;
  /** Retention has removed its artifacts. Its documents are proved all the same. */
  readonly expired: boolean;
  readonly comparisons: readonly Comparison[];
  readonly findings: readonly Finding[];
  /** Artifact bytes read. */
  readonly bytes: number;
}

export interface VerifyReport {
  readonly status: Status;
  /** Undefined if the vault does not say. */
  readonly network: NetworkName | undefined;
  /** Every readable manifest, for each log. */
  readonly trails: readonly Trail[];
  readonly heads: readonly { readonly node: string; readonly seq: number; readonly sha256: string }[];
  readonly sets: readonly SetReport[];
  /** Histories of chains. Empty if only some sets were asked for. */
  readonly chains: readonly HistoryReport[];
  /** Receipts and proofs of members. Empty if `chains` was not asked for. */
  readonly members: readonly MemberReport[];
  /** About logs and the vault as a whole. */
  readonly findings: readonly Finding[];
  /** What documents say, and nothing here can show. */
  readonly claimed: readonly Limit[];
  /** What was not looked at. */
  readonly skipped: readonly Limit[];
  /** The checkpoint that was relied on, and how many objects it is about. Absent: everything was read. */
  readonly checkpoint?: { readonly at: string; readonly objects: number };
  /** From where a later proof of the whole vault can go on. */
  readonly reached: Reached;
}

interface Reached {
  readonly logs: readonly KnownLog[];
  readonly signers: readonly string[];
  /** What the histories have for members. */
  readonly units: readonly Unit[];
}

/** What the steps of `verify` have found so far. */
interface Found {
  readonly network: NetworkName | undefined;
  readonly trust: Trust;
  readonly findings: Finding[];
  readonly trails: Trail[];
  readonly signers: Set<string>;
  /** Signers of the newest manifest of each log. */
  readonly newestSigners: Set<string>;
  /** Slots with a manifest, as `<node>/<slot>`. */
  readonly sealed: Set<string>;
  readonly reached: KnownLog[];
  /** Manifests of the sets that were asked for, and have not expired. */
  readonly stored: Manifest[];
}

const NODES_AT_ONCE = 8;

/**
 * Proves the sets of these nodes (default: those in `sets`) as `verify` does, and reads nothing else of the vault. Resolves
 * to no reports if the vault is of a newer version.
 */
export async function verifySets(
  options: Omit<VerifyOptions, 'known'>,
  nodes: Iterable<string> = new Set((options.sets ?? []).map((id) => id.split('/')[0] ?? '')),
): Promise<SetReport[]> {
  const findings: Finding[] = [];
  const network = (await orFinding(findings, FORMAT_KEY, () => readVaultFormat(options.vault)))?.network;
  if (findings.some(({ level }) => level === 'unknown')) return [];
  const trust = await trustFrom(options.vault, options.publicKeys);
  const reports = await sideBySide(nodes, (node) => proveNode(node, options, newFound(network, trust)), NODES_AT_ONCE);
  return reports.flat();
}

const newFound = (
  network: Found['network'],
  trust: Trust,
  findings: Finding[] = [],
  signers?: readonly string[],
): Found => ({
  ...{ network, trust, findings, signers: new Set(signers) },
  ...{ trails: [], newestSigners: new Set(), sealed: new Set(), reached: [], stored: [] },
});

/** Proves the content of a vault from the vault and keys from outside, and nothing else. */
export async function verify(options: VerifyOptions): Promise<VerifyReport> {
  const { vault } = options;
  const isWhole = options.sets === undefined && options.setsAlone !== true;
  const reach = isWhole ? await reachOfMembers(vault) : [];
  const findings: Finding[] = [];
  const network = (await orFinding(findings, FORMAT_KEY, () => readVaultFormat(vault)))?.network;
  // The layout is of a newer version: nothing here means what this version knows.
  if (findings.some(({ level }) => level === 'unknown')) return nothingRead(findings);
  findings.push(...(await newerFormats(vault)));
  const trust = await trustFrom(vault, options.publicKeys);
  const found = newFound(network, trust, findings, options.known?.log.signers);
  const sets = await proveNodes(options, found);
  const newest = options.newest === true && sets.length > 0;
  const { chains, units } = isWhole ? await proveHistories({ ...options, newest }, found) : { chains: [], units: [] };
  const context = { ...options, network, trust };
  const { members, signers: ofMembers } = await (options.known === undefined
    ? proveMembers(context, reach, units)
    : proveMembersSince(context, reach, units, options.known.log.members));
  for (const signer of ofMembers) found.signers.add(signer);
  if (isWhole) findings.push(...(await proveUndelivered({ vault, network, trust }, reach)));
  const unread = await proveRest(options, found);
  if (sets.length + chains.length === 0) findings.push(await nothingToProve(vault));
  findings.push(...missingHead(options, found));
  const { trails } = found;
  const status = statusOf(everything({ findings, sets, chains, members }));
  const proved = { trails, sets, chains, members };
  const depth = options.deep === undefined ? options.depth : 'opened';
  const looked = { depth, chainFiles: options.chainFiles !== false, isWhole, ...unread } as const;
  const limits = { claimed: claimedIn(proved, found.stored, looked), skipped: skippedIn(proved, looked) };
  const reached = { logs: found.reached, signers: [...found.signers].sort(), units };
  return { status, network, heads: headsOf(trails), ...proved, findings, ...limits, reached };
}

const nothingRead = (findings: readonly Finding[]): VerifyReport => ({
  ...{ status: statusOf(findings), network: undefined, trails: [], heads: [], sets: [], chains: [], members: [] },
  ...{ findings, claimed: [], skipped: [], reached: { logs: [], signers: [], units: [] } },
});

const knownOf = (known: VerifyOptions['known'], kind: KnownLog['kind'], node: string): Known<KnownLog> | undefined => {
  const log = known?.log.logs.find((each) => each.kind === kind && each.node === node);
  return known === undefined || log === undefined ? undefined : { log, isNew: known.isNew };
};

/** Takes in what a log has: the manifests that were known, and those that were proved now. */
function takeLog(
  { known, alwaysProved = ALWAYS_PROVED }: VerifyOptions,
  found: Found,
  { kind, node }: Pick<Trail, 'kind' | 'node'>,
  now: readonly ProvenManifest[],
): void {
  const before = knownOf(known, kind, node)?.log.manifests ?? [];
  const seals = [
    ...before.map(({ sha256 }, n) => ({ seq: Seq.parse(n + 1), sha256 })),
    ...now.map(({ seq, sha256 }) => ({ seq, sha256 })),
  ];
  if (seals.length > 0) found.trails.push({ kind, node, seals });
  for (const { slot } of [...before, ...now]) found.sealed.add(`${node}/${slot}`);
  const last = now.at(-1 - alwaysProved);
  if (last === undefined) return;
  const { files, orphaned, head } = last;
  const manifests = [...before, ...now.slice(0, -alwaysProved).map(({ sha256, slot }) => ({ sha256, slot }))];
  found.reached.push({ kind, node: NodeName.parse(node), manifests, files, orphaned, head });
}

/** Proves the log of every node, and those of its sets that were asked for. */
async function proveNodes(options: VerifyOptions, found: Found): Promise<SetReport[]> {
  const sets: SetReport[] = [];
  for (const node of await nodesIn(options.vault)) {
    for (const each of await proveNode(node, options, found)) sets.push(each);
  }
  return sets;
}

async function proveNode(node: string, options: VerifyOptions, found: Found): Promise<SetReport[]> {
  const { vault } = options;
  const known = knownOf(options.known, 'sets', node);
  const log = await proveLog(vault, node, found.network, found.trust, known);
  const read = new Map<string, Promise<Finding[]>>();
  found.findings.push(...log.findings);
  const manifests: ProvenManifest[] = [];
  const isWanted = (entry: LogEntry): boolean =>
    (options.newest !== true || entry === log.entries.at(-1)) &&
    (options.sets === undefined || options.sets.includes(setId(node, entry.seq)));
  for (const entry of log.entries) {
    if (!isWanted(entry)) found.findings.push(...entry.findings);
    if (entry.manifest === undefined) continue;
    const { sha256, value } = entry.manifest;
    manifests.push({ seq: Seq.parse(entry.seq), sha256, slot: value.slot, files: 0, orphaned: 0, head: null });
    found.signers.add(value.signer);
  }
  const wanted = log.entries.filter(isWanted);
  for (const { manifest, tombstone } of wanted) if (manifest && !tombstone) found.stored.push(manifest.value);
  const sizes = await sizesOf(vault, node, wanted);
  const report = (entry: LogEntry) => reportOn(setId(node, entry.seq), entry, { sizes, read }, options);
  const reports = await sideBySide(wanted, report, atOnce(options));
  const newest = log.entries.at(-1)?.manifest;
  if (newest) found.newestSigners.add(newest.value.signer);
  takeLog(options, found, { kind: 'sets', node }, manifests);
  return reports;
}

/** The sizes of all objects that these sets may have. */
async function sizesOf(vault: Vault, node: string, sets: readonly LogEntry[]): Promise<ReadonlyMap<string, number>> {
  const [only, ...others] = sets;
  const run = only?.manifest?.value;
  const runs = run === undefined || others.length > 0 ? `sets/${node}/runs/` : runPrefix(node, run.slot, run.fence);
  if (only === undefined) return new Map();
  return new Map([...(await sizesUnder(vault, runs)), ...(await sizesUnder(vault, piecesPrefix(node)))]);
}

/** Proves the history of every chain. `units`: what the histories add for members. */
async function proveHistories(options: VerifyOptions, found: Found) {
  const chains: HistoryReport[] = [];
  const units: Unit[] = [];
  const { network, trust } = found;
  for (const node of await nodesIn(options.vault, 'chain')) {
    const known = knownOf(options.known, 'chain', node);
    const history = await proveHistory(node, { ...options, network, trust, known });
    const { report, manifests } = history;
    // If a chain's first run was interrupted or has not arrived yet, there is nothing to prove.
    if (manifests.length > 0 || report.status !== 'proven') chains.push(report);
    for (const signer of history.signers) found.signers.add(signer);
    for (const signer of history.signers.slice(-1)) found.newestSigners.add(signer);
    for (const unit of history.units) units.push(unit);
    takeLog(options, found, { kind: 'chain', node }, manifests);
  }
  return { chains, units };
}

/** Proves keys, leases, drills, restores and the format, and finds foreign objects. Resolves to what it did not read. */
async function proveRest(options: VerifyOptions, found: Found): Promise<Unread> {
  const { vault, publicKeys, known } = options;
  const isNew = known?.isNew ?? (() => true);
  const isRead = options.depth === 'bytes' && options.sets === undefined && options.newest !== true;
  const { findings, signers, newestSigners, trust, sealed } = found;
  const records = proveRecords({ ...options, network: found.network, trust, isRead });
  const rest = [
    proveKeys(vault, trust, signers),
    proveLeases(vault, sealed, isNew),
    proveDrills({ vault, network: found.network, trust }, isNew),
    proveRestores(vault, trust),
    proveUnsigned(vault, found.network),
    records.then((each) => each.findings),
    findForeign(vault),
  ];
  for (const each of await Promise.all(rest)) findings.push(...each);
  findings.push(...noteSigners(signers, newestSigners, trust, publicKeys));
  const isKnown = found.network !== undefined || findings.some(({ about }) => about === FORMAT_KEY);
  if (found.trails.length > 0 && !isKnown) {
    findings.push(violation('FORMAT_MISSING', FORMAT_KEY, `${FORMAT_KEY} is missing`));
  }
  return { records: (await records).unread, hasLightning: await hasAny(vault, 'lightning/') };
}

async function hasAny(vault: Vault, prefix: string): Promise<boolean> {
  for await (const _ of vault.list(prefix)) return true;
  return false;
}

async function nothingToProve(vault: Vault): Promise<Finding> {
  const below = await vaultBelow(vault);
  const elsewhere = below === undefined ? '' : `; there is a vault in a folder below: add ${below} to the address`;
  const text = `there is no set here to prove${elsewhere}`;
  return { level: 'unknown', code: 'NOTHING_TO_PROVE', about: vault.url, text };
}

function missingHead({ expectHead }: VerifyOptions, { trails }: Found): Finding[] {
  const isThere = trails.some(({ seals }) => seals.some(({ sha256 }) => sha256 === expectHead));
  if (expectHead === undefined || isThere) return [];
  const text = `no manifest in this vault has the digest ${expectHead}: the newest manifests were removed or replaced`;
  return [violation('HEAD_MISSING', 'sets/', text)];
}

/** Documents are small. Artifacts are read to their end, and `deep` needs much memory for each. */
const atOnce = ({ depth, deep }: VerifyOptions): number => (depth === 'structure' ? 32 : deep === undefined ? 4 : 1);

/** Adds findings about the vault as a whole to a report. */
export function withFindings(report: VerifyReport, more: readonly Finding[]): VerifyReport {
  const all = { ...report, findings: [...report.findings, ...more] };
  return { ...all, status: statusOf(everything(all)) };
}

const everything = ({
  findings,
  sets,
  chains,
  members,
}: Pick<VerifyReport, 'findings' | 'sets' | 'chains' | 'members'>): Finding[] => [
  ...findings,
  ...[...sets, ...chains, ...members].flatMap((each) => each.findings),
];

const headsOf = (trails: readonly Trail[]): VerifyReport['heads'] =>
  trails.flatMap(({ node, seals }) => seals.slice(-1).map(({ seq, sha256 }) => ({ node, seq, sha256 })));

/** What the vault has of a node. */
interface StoredBytes {
  readonly sizes: ReadonlyMap<string, number>;
  /** Findings about objects that were read, by key: sets may share them. */
  readonly read: Map<string, Promise<Finding[]>>;
}

async function reportOn(set: string, entry: LogEntry, stored: StoredBytes, options: VerifyOptions): Promise<SetReport> {
  options.signal?.throwIfAborted();
  const { manifest } = entry;
  const brief = { set, slot: manifest?.value.slot, sealedAt: manifest?.value.sealedAt };
  if (manifest === undefined) {
    const { findings } = entry;
    return { ...brief, status: statusOf(findings), expired: false, comparisons: [], findings, bytes: 0 };
  }
  const proof = await proveSet(options.vault, manifest, options.protocolNamed);
  const expired = entry.tombstone !== undefined;
  const findings = [...entry.findings, ...proof.findings, ...proveParts(proof)];
  let bytes = 0;
  if (expired) {
    findings.push({
      level: 'note',
      code: 'EXPIRED',
      about: set,
      text: `${set} expired: ${entry.tombstone.value.reasons.join('; ')}`,
    });
  } else {
    const missing: Finding[] = [];
    const parts = await withPieces(options.vault, proof.artifacts, missing);
    missing.push(...parts.flatMap(({ artifact }) => proveSize(artifact, stored.sizes)));
    // A tombstone of a newer format may say why.
    if (!entry.findings.some(({ code }) => code === 'FORMAT_UNKNOWN')) findings.push(...missing);
    const read = missing.length > 0 ? undefined : await readArtifacts(proof, parts, manifest, stored, options);
    findings.push(...(read?.findings ?? []));
    bytes = read?.bytes ?? 0;
  }
  return { ...brief, status: statusOf(findings), expired, comparisons: proof.comparisons, findings, bytes };
}

async function readArtifacts(
  proof: SetProof,
  parts: SetProof['artifacts'],
  manifest: StoredManifest,
  { read }: StoredBytes,
  options: VerifyOptions,
): Promise<{ findings: readonly Finding[]; bytes: number }> {
  if (options.depth === 'structure') return { findings: [], bytes: 0 };
  if (options.deep !== undefined) return options.deep(proof, manifest);
  const findings: Finding[] = [];
  let bytes = 0;
  for (const { component, artifact } of parts) {
    bytes += artifact.size;
    const proving = read.get(artifact.key) ?? proveArtifact(artifact, options);
    read.set(artifact.key, proving);
    findings.push(...(await proving));
    if (isSnapshot(artifact)) {
      findings.push(...(await proveReference(options.vault, artifact, { ...manifest.value, component })));
    }
  }
  return { findings, bytes };
}
