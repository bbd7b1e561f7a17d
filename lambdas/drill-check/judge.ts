import { statusOf } from '../../src/core/proof.ts';
import type { RdsTarget } from '../../src/core/restore/rds.ts';
import type { Facts } from '../../src/core/sets/facts.ts';
import { type Attested, agree, judge, type Reading } from '../../src/core/sets/positions.ts';
import { isReference, madeFor } from '../../src/core/snapshots/janitor.ts';
import type { Protocol } from '../../src/protocols/protocol.ts';
import { attested, type StoredManifest } from '../../src/vault/manifests.ts';
import type { StandingSet } from '../../src/vault/sets/standing.ts';
import type { Ended } from '../drill-ends.ts';

/** A set, and what its documents prove. */
export interface DrilledSet extends Pick<StandingSet, 'expired' | 'findings' | 'receipts'> {
  readonly manifest: StoredManifest;
}

/** Whether the set is proven by its documents. */
export function proved({ expired, findings }: DrilledSet): Ended {
  if (expired) return { outcome: 'failed', text: 'retention has removed what it held' };
  const status = statusOf(findings);
  if (status === 'proven') return { outcome: 'passed', text: 'signature, chain, order and receipts' };
  const level = status === 'violated' ? 'violation' : 'unknown';
  const texts = findings.filter((finding) => finding.level === level).map(({ text }) => text);
  return { outcome: status === 'violated' ? 'failed' : 'unknown', text: texts.join('; ') };
}

/** What a restored copy says of a component, and in which of its databases. */
export interface ReadCopy {
  readonly component: string;
  readonly database: string;
  readonly reading: Reading | { readonly status: 'refused'; readonly reason: string };
}

/** The readings of all components whose databases are in this copy. */
export function readCopy(
  { manifest }: DrilledSet,
  protocol: Protocol,
  { snapshot }: RdsTarget,
  databases: Readonly<Record<string, Facts>>,
): ReadCopy[] {
  return manifest.value.components
    .filter(({ artifacts }) => artifacts.filter(isReference).some(({ key }) => madeFor(key) === snapshot.component))
    .map((part) => findDatabase(part, protocol, databases));
}

/** Finds the component's database among all that the copy has. Others are refused by the ledger, such as empty ones. */
function findDatabase(
  { component, role }: Pick<Attested, 'component' | 'role'>,
  { positions }: Protocol,
  databases: Readonly<Record<string, Facts>>,
): ReadCopy {
  const all = Object.entries(databases).map(([database, facts]) => {
    return { component, database, reading: positions.read(role, facts) };
  });
  const known = all.filter(({ reading }) => reading.status === 'known');
  const [first, second] = known;
  if (first !== undefined && second !== undefined) {
    const names = known.map(({ database }) => database).join(', ');
    const reason = `it has several databases of this role: ${names}`;
    return { component, database: names, reading: { status: 'unknown', reason } };
  }
  const doubtful = all.find(({ reading }) => reading.status === 'unknown');
  const none = { component, database: 'none', reading: { status: 'refused', reason: 'it has no database' } } as const;
  return first ?? doubtful ?? all[0] ?? none;
}

/** Compares the readings with those at the capture, and by the ledger's laws. Files in the vault count with their receipts. */
export function compared(set: DrilledSet, { laws, sameIdentity }: Protocol, read: readonly ReadCopy[]): Ended {
  const wrong: string[] = [];
  const readings = set.manifest.value.components.map((part): Attested => {
    const { inSnapshot: _, ...then } = attested(part, set.receipts.get(part.component));
    const now = read.find(({ component }) => component === part.component)?.reading;
    if (now === undefined) return then;
    if (now.status === 'refused') {
      wrong.push(`${part.component}: ${now.reason}`);
      return then;
    }
    if (then.reading !== undefined && !agree(then.reading, now))
      wrong.push(`${part.component} is not what was captured`);
    return { ...then, reading: now };
  });
  if (wrong.length > 0) return { outcome: 'failed', text: wrong.join('; ') };
  const verdict = judge({ laws, sameIdentity, readings });
  if (verdict.status === 'violated') return { outcome: 'failed', text: verdict.violations.join('; ') };
  if (verdict.status === 'unknown') return { outcome: 'unknown', text: verdict.reasons.join('; ') };
  return { outcome: 'passed', text: `within the ledger’s laws: ${verdict.comparisons.length} comparisons` };
}
