import { isSameJson } from '#core/canonical.ts';
import { ChainManifest } from '#core/chain/chain.ts';
import { LedgerholdError } from '#core/errors.ts';
import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import { RDS } from '#core/kinds/rds.ts';
import { formatSetId } from '#core/names.ts';
import { describeAbsentIdentities, findIdentitiesAbsence } from '#core/sets/absent-identities.ts';
import { isChunked } from '#core/sets/chunks.ts';
import { type ChainCoverage, parseChainCoverageNotes } from '#core/sets/following.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import {
  type Comparison,
  type ComponentReading,
  describeOrderOnly,
  evaluateInvariants,
  isOrderOnly,
  restrictInvariantsToDeclaredSources,
  type Verdict,
} from '#core/sets/positions.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { findSharedSnapshot, sortIntoWaves, type WavePlan } from '#core/sets/waves.ts';
import { parseComponentFromReferenceKey } from '#core/snapshots/janitor.ts';
import type { Vault } from '#core/vault.ts';
import { COLD } from '#core/verify/cold.ts';
import {
  createNote,
  createUnknownFinding,
  createViolation,
  type Finding,
  type ReceiptPair,
  verifyCaptureOrder,
} from '#core/verify/proof.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getAttemptPrefix, getChainManifestKey, getReceiptKey } from '../layout/layout.ts';
import { readDocument } from '../logs/documents.ts';
import { readReceipts, type StoredManifest, toRecordedPosition } from '../logs/manifests.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';

type Receipts = ReadonlyMap<string, ReceiptPair>;

export interface SetVerification {
  /** The protocol, with only the invariants for this set's components. Undefined if this version does not know it. */
  readonly protocol: Protocol | undefined;
  readonly findings: readonly Finding[];
  readonly comparisons: readonly Comparison[];
  /** Every artifact that the set cites, as its receipts describe them. */
  readonly artifacts: readonly { readonly component: string; readonly role: string; readonly artifact: Artifact }[];
  readonly receipts: Receipts;
}

/**
 * Verifies one set from its documents: the receipts are those that the manifest cites, the captures follow the order
 * that the *protocol* requires (whatever the manifest says), and the positions agree. Reads no artifact.
 */
export async function verifyBackupContents(
  vault: Vault,
  { value: manifest, key }: StoredManifest,
  getProtocol: (name: string) => Protocol,
): Promise<SetVerification> {
  const findings: Finding[] = [];
  const receipts = await loadCitedReceipts(vault, manifest, findings);
  const artifacts = checkCitedArtifacts(manifest, receipts, findings);
  const known = getProtocolOrAddFinding(manifest, key, getProtocol, findings);
  // If a receipt is cold or of a newer release, the order and the positions cannot be judged.
  if (known === undefined || findings.some(({ code }) => code === 'FORMAT_UNKNOWN' || code === COLD))
    return { protocol: known, findings, comparisons: [], artifacts, receipts };
  const protocol = { ...known, laws: restrictInvariantsToDeclaredSources(manifest.components, known.laws) };
  const planned = checkDeclaredOrder(manifest, key, protocol, findings);
  if (planned !== undefined) findings.push(...verifyCaptureOrder(manifest, planned.predecessors, receipts));
  if (planned !== undefined) findings.push(...verifySharedSnapshots(planned, receipts));
  const readings = manifest.components.map((part) =>
    toRecordedPosition(part, receipts.get(part.component)?.end?.value),
  );
  findings.push(...readings.filter(({ inSnapshot }) => inSnapshot).map(notePositionsInSnapshot));
  findings.push(...readings.filter(({ reading }) => isOrderOnly(reading)).map(noteOrderOnly));
  findings.push(...reportAbsentComponents(manifest, key, readings, protocol));
  findings.push(...(await verifyChainManifestsCitedByReceipts(vault, receipts)));
  const { laws, sameIdentity } = protocol;
  const verdict = evaluateInvariants({ laws, sameIdentity, readings, order: planned?.order ?? [] });
  findings.push(...toVerdictFindings(verdict, key));
  // Only these parts of a verdict must not differ between versions of this software. Texts may.
  if (verdict.status !== manifest.verdict.status || !isSameJson(verdict.comparisons, manifest.verdict.comparisons)) {
    findings.push(createViolation('VERDICT_WRONG', key, `${key} has a verdict that does not match its receipts`));
  }
  return { protocol, findings, comparisons: verdict.comparisons, artifacts, receipts };
}

export function toVerdictFindings(verdict: Verdict, key: string): Finding[] {
  if (verdict.status === 'violated')
    return verdict.violations.map((text) => createViolation('POSITIONS_VIOLATED', key, text));
  return verdict.status === 'unknown'
    ? verdict.reasons.map((text) => createUnknownFinding('POSITIONS_UNKNOWN', key, text))
    : [];
}

/**
 * Verifies that a component without a reading cites another one's snapshot only if both have the same source, and
 * the snapshot began after all of the component's predecessors on other sources had ended.
 */
function verifySharedSnapshots(plan: WavePlan, receipts: Receipts): Finding[] {
  const sources = new Map([...receipts].flatMap(([name, { start }]) => (start ? [[name, start.value.source.at]] : [])));
  return [...receipts].flatMap(([component, { end }]) => {
    const snapshot =
      end?.value.reading === undefined
        ? end?.value.artifacts.find((each) => getKindOfArtifact(each) === RDS)
        : undefined;
    if (snapshot === undefined || parseComponentFromReferenceKey(snapshot.key) === component) return [];
    const { owner, missed } = findSharedSnapshot(component, plan, sources);
    if (owner === parseComponentFromReferenceKey(snapshot.key) && missed.length === 0) return [];
    const why = missed.length === 0 ? 'is not that of its source' : `did not wait for ${missed.join(', ')}`;
    return [createViolation('ORDER_VIOLATED', component, `${component} refers to ${snapshot.key}, which ${why}`)];
  });
}

const notePositionsInSnapshot = ({ component }: ComponentReading): Finding =>
  createNote(
    'POSITIONS_IN_SNAPSHOT',
    component,
    `${component} is in a snapshot: it was taken in order, but its positions can be read only after a restore`,
  );

const noteOrderOnly = ({ component }: ComponentReading): Finding =>
  createNote('ORDER_ONLY', component, describeOrderOnly(component));

/** Reports absent components. Absent node identities are a note; an absent database is a violation. */
function reportAbsentComponents(
  manifest: Manifest,
  key: string,
  readings: readonly ComponentReading[],
  protocol: Protocol,
): Finding[] {
  const absence = findIdentitiesAbsence(manifest);
  return readings.flatMap(({ component, role, absent }) => {
    if (absent !== true) return [];
    if (protocol.roles[role]?.kind !== 'identities') {
      return [createViolation('COMPONENT_MISSING', key, `${key} has no ${component}; only identities may be absent`)];
    }
    const why = absence === undefined ? 'none' : describeAbsentIdentities(absence);
    return [createNote('IDENTITIES_ABSENT', component, `${component}: ${why}`)];
  });
}

const HALVES = ['start', 'end'] as const;

export async function loadCitedReceipts(vault: Vault, manifest: Manifest, findings: Finding[]): Promise<Receipts> {
  const pairs = new Map<string, ReceiptPair>();
  for (const part of manifest.components) {
    const { component } = part;
    const keys = { start: part.start.key, end: part.end.key };
    for (const half of HALVES) {
      const key = keys[half];
      if (key !== getReceiptKey(manifest, component, half))
        findings.push(createViolation('RECEIPT_FOREIGN', key, `${key} is not the ${half} receipt of this attempt`));
    }
    const read = await readOrAddFinding(findings, keys.start, () => readReceipts(vault, keys));
    for (const half of HALVES) {
      const cited = part[half];
      if (read === undefined && !findings.some(({ code }) => code === 'FORMAT_UNKNOWN')) continue;
      // A receipt that claims to be of a newer release must still be the cited one.
      const digest = read ? read[half]?.sha256 : await vault.get(cited.key).then((all) => all && sha256(all));
      if (digest === cited.sha256) continue;
      const text = digest === undefined ? `${cited.key} is missing` : `${cited.key} has changed since it was stored`;
      findings.push(createViolation(digest === undefined ? 'RECEIPT_MISSING' : 'RECEIPT_CHANGED', cited.key, text));
    }
    pairs.set(component, { start: read?.start, end: read?.end });
  }
  return pairs;
}

function checkCitedArtifacts(
  manifest: Manifest,
  receipts: Receipts,
  findings: Finding[],
): SetVerification['artifacts'] {
  const prefix = getAttemptPrefix(manifest.node, manifest.slot, manifest.fence);
  return manifest.components.flatMap(({ component, role, artifacts }) => {
    const stored = receipts.get(component)?.end?.value.artifacts ?? [];
    const brief = stored.map(({ key, size, sha256 }) => ({ key, size, sha256 }));
    if (stored.length > 0 && !isSameJson(brief, artifacts)) {
      findings.push(
        createViolation('ARTIFACTS_DIFFER', component, `manifest and receipt of ${component} name different files`),
      );
    }
    for (const { key } of artifacts) {
      if (!key.startsWith(prefix))
        findings.push(createViolation('ARTIFACT_FOREIGN', key, `${key} belongs to another attempt`));
    }
    return stored.map((artifact) => ({ component, role, artifact }));
  });
}

function getProtocolOrAddFinding(
  { protocol }: Manifest,
  key: string,
  getProtocol: (name: string) => Protocol,
  findings: Finding[],
): Protocol | undefined {
  try {
    return getProtocol(protocol);
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    findings.push(createUnknownFinding('PROTOCOL_UNKNOWN', key, error.message));
    return undefined;
  }
}

/** Checks that waves and order in the manifest are those that the protocol gives for its components. */
function checkDeclaredOrder(
  manifest: Manifest,
  key: string,
  protocol: Protocol,
  findings: Finding[],
): WavePlan | undefined {
  for (const [role, { required }] of Object.entries(protocol.roles)) {
    if (required && !manifest.components.some((each) => each.role === role)) {
      findings.push(createViolation('COMPONENT_MISSING', key, `${key} has no ${role}, which ${protocol.title} needs`));
    }
  }
  try {
    const planned: WavePlan = sortIntoWaves(manifest.components, protocol);
    if (!isSameJson(planned.waves, manifest.waves) || !isSameJson(planned.order, manifest.order)) {
      findings.push(
        createViolation('ORDER_VIOLATED', key, `${key} was taken in another order than ${protocol.title} needs`),
      );
    }
    return planned;
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    findings.push(createViolation('ORDER_VIOLATED', key, error.message));
    return undefined;
  }
}

/**
 * A receipt may claim that its capture was taken after certain blocks of a chain were backed up. Checks each such claim
 * against the chain manifest that it names. Does not verify the chain's history itself.
 */
export async function verifyChainManifestsCitedByReceipts(
  vault: Vault,
  receipts: ReadonlyMap<string, Pick<ReceiptPair, 'end'>>,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const [component, { end }] of receipts) {
    const chainCoverage = parseChainCoverageNotes(end?.value.notes ?? {});
    if (chainCoverage === undefined) continue;
    findings.push(...(await verifyChainManifestCitedByComponent(vault, component, chainCoverage)));
  }
  return findings;
}

async function verifyChainManifestCitedByComponent(
  vault: Vault,
  component: string,
  chainCoverage: ChainCoverage | 'unreadable',
): Promise<Finding[]> {
  if (chainCoverage === 'unreadable')
    return [
      createViolation('CHAIN_NOT_FOLLOWED', component, `${component} does not say which blocks it was taken after`),
    ];
  const { chain, seq, manifest, block, hash } = chainCoverage;
  const key = getChainManifestKey(chain, seq);
  const findings: Finding[] = [];
  const stored = await readOrAddFinding(findings, key, () => readDocument(vault, key, ChainManifest));
  if (findings.length > 0) return findings;
  if (stored === undefined) {
    const text = `${component} was taken after ${formatSetId(chain, seq)}, which is not in this vault`;
    return [createUnknownFinding('CHAIN_ABSENT', key, text)];
  }
  const { head } = stored.value;
  if (stored.sha256 !== manifest || head?.number !== block || head.hash !== hash) {
    const text = `${component} says that it was taken after ${formatSetId(chain, seq)}, up to block ${block}, but that manifest is different`;
    return [createViolation('CHAIN_NOT_FOLLOWED', key, text)];
  }
  const text = `${component} was taken after ${formatSetId(chain, seq)} had finished: it covers blocks 0 to ${block} (${hash}) of ${chain}`;
  return [createNote('PAYLOADS_COVERED', component, text)];
}

/** Checks each component's role, artifact ownership and plain size in its receipt. Reads no artifact. */
export function verifyReceiptContents({ artifacts, receipts }: SetVerification): Finding[] {
  const findings: Finding[] = [];
  for (const [component, role] of new Map(artifacts.map((each) => [each.component, each.role]))) {
    const reading = receipts.get(component)?.end?.value.reading;
    if (reading?.status !== 'known' || reading.role === role) continue;
    const text = `${component} is the ${role} of this backup, but its receipt has the positions of a ${reading.role}`;
    findings.push(createViolation('READING_FOREIGN', component, text));
  }
  for (const { component, artifact } of artifacts) {
    const { key, size, sha256, encodings, plain } = artifact;
    const isOwn = key.slice(key.lastIndexOf('/') + 1).startsWith(`${component}.`);
    if (!isOwn && !artifacts.some((other) => isSharedSnapshot(artifact, other))) {
      findings.push(
        createViolation('ARTIFACT_FOREIGN', key, `${key} is not a file of ${component}, although its receipt names it`),
      );
    }
    // For a chunk list, the plain size is the total of its chunks.
    if (encodings.length > 0 || isChunked(artifact) || (plain.size === size && (plain.sha256 ?? sha256) === sha256))
      continue;
    findings.push(
      createViolation('PLAIN_WRONG', key, `${key} is stored unchanged, but its receipt has two sizes or digests`),
    );
  }
  return findings;
}

/** Components captured at the same moment may share one component's snapshot. That owner must cite it too. */
const isSharedSnapshot = (artifact: Artifact, other: SetVerification['artifacts'][number]): boolean =>
  getKindOfArtifact(artifact) === RDS &&
  other.artifact.key === artifact.key &&
  other.component === parseComponentFromReferenceKey(artifact.key);
