import { canonicalBytes } from '../../core/canonical.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { type Finding, proveOrder, type ReceiptPair, violation } from '../../core/proof.ts';
import { absenceIn, absenceText } from '../../core/sets/absent-identities.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import { type Attested, type Comparison, judge, lawsAmong, type Verdict } from '../../core/sets/positions.ts';
import type { Artifact } from '../../core/sets/receipts.ts';
import { findSharedSnapshot, type WavePlan, waves } from '../../core/sets/waves.ts';
import { madeFor } from '../../core/snapshots/janitor.ts';
import { isSnapshot } from '../../core/snapshots/snapshots.ts';
import type { Vault } from '../../core/vault.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { receiptKey, runPrefix } from '../layout.ts';
import { attested, readReceipts, type StoredManifest } from '../manifests.ts';
import { orFinding } from '../prove-links.ts';
import { proveFollowing } from './prove-following.ts';

type Receipts = ReadonlyMap<string, ReceiptPair>;

export interface SetProof {
  /** With the laws for the components of this set. Undefined if this version does not know the protocol. */
  readonly protocol: Protocol | undefined;
  readonly findings: readonly Finding[];
  readonly comparisons: readonly Comparison[];
  /** Every artifact that the set cites, as its receipts describe them. */
  readonly artifacts: readonly { readonly component: string; readonly role: string; readonly artifact: Artifact }[];
  readonly receipts: Receipts;
}

/**
 * Proves one set from its documents: the receipts are those that the manifest cites, the captures follow the order that
 * the *protocol* demands (whatever the manifest says), and the positions agree. Reads no artifact.
 */
export async function proveSet(
  vault: Vault,
  { value: manifest, key }: StoredManifest,
  protocolNamed: (name: string) => Protocol,
): Promise<SetProof> {
  const findings: Finding[] = [];
  const receipts = await citedReceipts(vault, manifest, findings);
  const artifacts = citedArtifacts(manifest, receipts, findings);
  const known = knownProtocol(manifest, key, protocolNamed, findings);
  if (known === undefined) return { protocol: known, findings, comparisons: [], artifacts, receipts };
  const protocol = { ...known, laws: lawsAmong(manifest.components, known.laws) };
  const planned = declaredOrder(manifest, key, protocol, findings);
  if (planned !== undefined) findings.push(...proveOrder(manifest, planned.predecessors, receipts));
  if (planned !== undefined) findings.push(...proveSharedSnapshots(planned, receipts));
  const readings = manifest.components.map((part) => attested(part, receipts.get(part.component)?.end?.value));
  findings.push(...readings.filter(({ inSnapshot }) => inSnapshot).map(inSnapshotNote));
  findings.push(...absenceFindings(manifest, key, readings, protocol));
  findings.push(...(await proveFollowing(vault, receipts)));
  const { laws, sameIdentity } = protocol;
  const verdict = judge({ laws, sameIdentity, readings, order: planned?.order ?? [] });
  if (verdict.status === 'violated') {
    findings.push(...verdict.violations.map((text) => violation('POSITIONS_VIOLATED', key, text)));
  } else if (verdict.status === 'unknown') {
    findings.push(
      ...verdict.reasons.map((text): Finding => ({ level: 'unknown', code: 'POSITIONS_UNKNOWN', about: key, text })),
    );
  }
  if (Buffer.compare(substance(verdict), substance(manifest.verdict)) !== 0) {
    findings.push(violation('VERDICT_WRONG', key, `${key} has another verdict than its receipts give`));
  }
  return { protocol, findings, comparisons: verdict.comparisons, artifacts, receipts };
}

/**
 * A component without a reading may cite another one's snapshot only if both have one source, and that snapshot began after
 * all of the component's predecessors elsewhere.
 */
function proveSharedSnapshots(plan: WavePlan, receipts: Receipts): Finding[] {
  const sources = new Map([...receipts].flatMap(([name, { start }]) => (start ? [[name, start.value.source.at]] : [])));
  return [...receipts].flatMap(([component, { end }]) => {
    const snapshot = end?.value.reading === undefined ? end?.value.artifacts.find(isSnapshot) : undefined;
    if (snapshot === undefined || madeFor(snapshot.key) === component) return [];
    const { owner, missed } = findSharedSnapshot(component, plan, sources);
    if (owner === madeFor(snapshot.key) && missed.length === 0) return [];
    const why = missed.length === 0 ? 'is not that of its source' : `did not wait for ${missed.join(', ')}`;
    return [violation('ORDER_VIOLATED', component, `${component} cites ${snapshot.key}, which ${why}`)];
  });
}

const inSnapshotNote = ({ component }: Attested): Finding => ({
  level: 'note',
  code: 'POSITIONS_IN_SNAPSHOT',
  about: component,
  text: `${component} is in a snapshot: its order is proved, but its positions can be read only after a restore`,
});

/** Only identities may be absent. Without a database there is no set. */
function absenceFindings(
  manifest: Manifest,
  key: string,
  readings: readonly Attested[],
  protocol: Protocol,
): Finding[] {
  const absence = absenceIn(manifest);
  return readings.flatMap(({ component, role, absent }) => {
    if (absent !== true) return [];
    if (protocol.roles[role]?.kind !== 'identities') {
      return [violation('COMPONENT_MISSING', key, `${key} has no ${component}; only identities may be absent`)];
    }
    const why = absence === undefined ? 'none' : absenceText(absence);
    return [{ level: 'note', code: 'IDENTITIES_ABSENT', about: component, text: `${component}: ${why}` }];
  });
}

/** The parts of a verdict that must not differ between versions of this software. Texts may. */
const substance = ({ status, comparisons }: Verdict): Uint8Array => canonicalBytes({ status, comparisons });

async function citedReceipts(vault: Vault, manifest: Manifest, findings: Finding[]): Promise<Receipts> {
  const pairs = new Map<string, ReceiptPair>();
  for (const { component, start, end } of manifest.components) {
    for (const [half, cited] of [
      ['start', start],
      ['end', end],
    ] as const) {
      if (cited.key !== receiptKey(manifest, component, half)) {
        findings.push(
          violation('RECEIPT_FOREIGN', cited.key, `${cited.key} is not the ${half} receipt of this attempt`),
        );
      }
    }
    const read = await orFinding(findings, start.key, () => readReceipts(vault, { start: start.key, end: end.key }));
    for (const [cited, found] of [
      [start, read?.start],
      [end, read?.end],
    ] as const) {
      if (read === undefined || found?.sha256 === cited.sha256) continue;
      const text = found === undefined ? `${cited.key} is missing` : `${cited.key} has changed since it was sealed`;
      findings.push(violation(found === undefined ? 'RECEIPT_MISSING' : 'RECEIPT_CHANGED', cited.key, text));
    }
    pairs.set(component, { start: read?.start, end: read?.end });
  }
  return pairs;
}

function citedArtifacts(manifest: Manifest, receipts: Receipts, findings: Finding[]): SetProof['artifacts'] {
  const prefix = runPrefix(manifest.node, manifest.slot, manifest.fence);
  return manifest.components.flatMap(({ component, role, artifacts }) => {
    const stored = receipts.get(component)?.end?.value.artifacts ?? [];
    const brief = stored.map(({ key, size, sha256 }) => ({ key, size, sha256 }));
    if (stored.length > 0 && Buffer.compare(canonicalBytes(brief), canonicalBytes(artifacts)) !== 0) {
      findings.push(
        violation('ARTIFACTS_DIFFER', component, `manifest and receipt of ${component} cite different artifacts`),
      );
    }
    for (const { key } of artifacts) {
      if (!key.startsWith(prefix))
        findings.push(violation('ARTIFACT_FOREIGN', key, `${key} belongs to another attempt`));
    }
    return stored.map((artifact) => ({ component, role, artifact }));
  });
}

function knownProtocol(
  { protocol }: Manifest,
  key: string,
  protocolNamed: (name: string) => Protocol,
  findings: Finding[],
): Protocol | undefined {
  try {
    return protocolNamed(protocol);
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    findings.push({ level: 'unknown', code: 'PROTOCOL_UNKNOWN', about: key, text: error.message });
    return undefined;
  }
}

/** Checks that waves and order in the manifest are those that the protocol gives for its components. */
function declaredOrder(manifest: Manifest, key: string, protocol: Protocol, findings: Finding[]): WavePlan | undefined {
  for (const [role, { required }] of Object.entries(protocol.roles)) {
    if (required && !manifest.components.some((each) => each.role === role)) {
      findings.push(violation('COMPONENT_MISSING', key, `${key} has no ${role}, which ${protocol.title} needs`));
    }
  }
  try {
    const planned: WavePlan = waves(manifest.components, protocol);
    const ours = canonicalBytes({ waves: planned.waves, order: planned.order });
    if (Buffer.compare(ours, canonicalBytes({ waves: manifest.waves, order: manifest.order })) !== 0) {
      findings.push(
        violation('ORDER_VIOLATED', key, `${key} was captured in another order than ${protocol.title} needs`),
      );
    }
    return planned;
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    findings.push(violation('ORDER_VIOLATED', key, error.message));
    return undefined;
  }
}
